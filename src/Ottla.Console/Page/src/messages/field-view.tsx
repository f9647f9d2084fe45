import { useEffect, useMemo, useState } from 'preact/hooks';
import { type Field, type RecordLine, url } from '../api';
import { dump, fieldOf, loadedSize } from '../content';
import { useDesk } from '../desk';
import { bytes, printable } from '../format';
import type { Formats } from '../formats/formats';
import { CopyButton } from './copy-button';
import { parseJson } from './json';
import { JsonView } from './json-view';
import { postForm } from './request';
import type { Schemas } from './schemas';

/** A truncated field up to this size is loaded as soon as it is shown. */
const AutoLoadMax = 256 << 10;

/** Larger fields can only be downloaded: a browser takes too long to lay them out. */
const LoadMax = 4 << 20;

/** The key or the value of an expanded message. */
export function FieldView({ topic, record, part, schemas, formats }: {
  topic: string;
  record: RecordLine;
  part: 'key' | 'value';
  schemas: Schemas;
  formats: Formats;
}) {
  const { say } = useDesk();
  const [field, setField] = useState<Field>(record[part]!);
  const [view, setView] = useState<string>();
  const [isLoading, setLoading] = useState(false);
  const json = useMemo(() => field.text === undefined ? undefined : parseJson(field.text), [field]);
  const loaded = useMemo(() => loadedSize(field), [field]);
  const isTruncated = loaded < field.size;
  const address = url('record', { topic, partition: record.partition, offset: record.offset, part });
  const name = part === 'key' ? 'Key' : 'Value';
  // The text of a decoded field differs from the bytes in the log, which are loaded for the hex dump.
  const { storedSize } = record[part]!;
  const [stored, setStored] = useState<Field>();
  const hexField = storedSize === undefined ? field : stored;
  const views = [...json ? ['JSON'] : [], ...field.text === undefined ? [] : ['Text'], ...(storedSize ?? 0) > LoadMax ? [] : ['Hex']];
  const current = view && views.includes(view) ? view : views[0];

  const decodedAddress = `${address}&${new URLSearchParams({ decode: '1', ...formats })}`;
  const fetchAll = async () => fieldOf(new Uint8Array(await (await postForm(decodedAddress, schemas)).arrayBuffer()));
  const load = async () => {
    setLoading(true);
    try {
      setField(await fetchAll());
    } catch (fault) {
      say((fault as Error).message);
    }
    setLoading(false);
  };
  const show = async (wanted: string) => {
    try {
      if (wanted === 'Hex' && !hexField) setStored(fieldOf(new Uint8Array(await (await postForm(address, {})).arrayBuffer())));
      setView(wanted);
    } catch (fault) {
      say((fault as Error).message);
    }
  };
  const fullText = async () => {
    const all = isTruncated ? await fetchAll() : field;
    return all.text ?? all.hex!;
  };
  useEffect(() => {
    if (isTruncated && field.size <= AutoLoadMax) void load();
  }, []);

  return <>
    <div class="message-part">
      <strong>{name}</strong>
      <span>{bytes(storedSize ?? field.size)}{isTruncated && `, showing the first ${bytes(loaded)}`}</span>
      {views.length > 1 && <span class="views">
        {views.map(one =>
          <button key={one} type="button" class="small" aria-pressed={one === current} onClick={() => show(one)}>{one}</button>)}
      </span>}
      {isTruncated && field.size <= LoadMax && <button type="button" class="small" disabled={isLoading} onClick={load}>Load all</button>}
      {field.size <= LoadMax && <CopyButton what={part} text={fullText} />}
      <a href={address} download>Download</a>
    </div>
    <div class={`message-content ${current!.toLowerCase()}`} role="group" aria-label={name} tabIndex={0}>
      {current === 'JSON' ? <JsonView node={json!} /> : current === 'Hex' ? dump(hexField ?? field) : printable(field.text!, true)}
    </div>
  </>;
}
