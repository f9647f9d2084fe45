/** The buttons use aria-disabled so that they keep the focus while a page loads. */
export function Pager({ cursors, next, onChange }: { cursors: string[]; next?: string; onChange: (cursors: string[]) => void }) {
  const hasPrevious = cursors.length > 0;
  return (
    <div class="message-pager" role="group" aria-label="Paging">
      <button type="button" class="small" aria-disabled={!hasPrevious}
        onClick={() => hasPrevious && onChange(cursors.slice(0, -1))}>Previous</button>
      <span>Page {cursors.length + 1}</span>
      <button type="button" class="small" aria-disabled={!next} onClick={() => next && onChange([...cursors, next])}>Next</button>
    </div>
  );
}
