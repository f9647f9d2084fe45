import type { Field, RecordLine } from '../api';
import { loadedSize } from '../content';
import { bytes, printable } from '../format';
import { CopyButton } from './copy-button';

const textOf = (value: Field) => value.text ?? `0x${value.hex}`;

export function HeaderTable({ headers }: { headers: NonNullable<RecordLine['headers']> }) {
  const isComplete = headers.every(({ value }) => !value || loadedSize(value) === value.size);
  const asJson = () => JSON.stringify(headers.map(({ key, value }) => ({ key, value: value ? textOf(value) : null })));
  return <>
    <div class="message-part">
      <strong>Headers</strong>
      {isComplete && <CopyButton what="headers" text={asJson} />}
    </div>
    <dl class="message-headers">
      {headers.map(({ key, value }, at) => (
        <div key={at}>
          <dt>{printable(key)}</dt>
          <dd>
            {value ? printable(textOf(value)) : <em>null</em>}
            {value && loadedSize(value) < value.size && <em>… ({bytes(value.size)}; export the message to see all of it)</em>}
          </dd>
        </div>
      ))}
    </dl>
  </>;
}
