const examples = [
  ['timeout', 'The key, the value or a header contains this text (case-sensitive).'],
  ['key = paris or key = lyon', 'Combine conditions with and, or, not, or with &&, ||, !.'],
  ["value.city = 'New York'", 'A field of a JSON, Avro or Protobuf value. Quotes are optional.'],
  ['not (value.wind.speed > 20)', 'Compare with = == != > >= < <=. Group with parentheses.'],
  ['value.tags[0] ~ rain', '~ means contains, and !~ means does not contain.'],
  ['value > 100 and key.key = paris', 'A number and a windowed key, after you have chosen their formats.'],
  ['headers.source = web', 'The value of a header.'],
  ['partition = 0 and offset >= 100', 'The position of the message.'],
  ['timestamp > 2026-01-31T12:00:00Z', 'An ISO 8601 time (local if it has no zone), or milliseconds since 1970.'],
  ['value = null', 'Tombstones. A missing field, key or header is null too.'],
];

export function FilterHelp({ id }: { id: string }) {
  return (
    <dl id={id} class="filter-help">
      {examples.map(([filter, meaning]) => <div key={filter}><dt><code>{filter}</code></dt><dd>{meaning}</dd></div>)}
    </dl>
  );
}
