export interface FilterProblem {
  text: string;
  filter: string;
}

/** The server's message, and the filter with the reported position marked. */
export function FilterError({ id, problem: { text, filter } }: { id: string; problem: FilterProblem }) {
  const at = Number(/position (\d+)/.exec(text)?.[1] ?? 1) - 1;
  const [marked = ' '] = filter.slice(at);
  return (
    <p id={id} class="notice bad filter-error" role="alert">
      {text}
      <code>{filter.slice(0, at)}<mark>{marked}</mark>{filter.slice(at + marked.length)}</code>
    </p>
  );
}
