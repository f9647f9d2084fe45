import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { change, type Config, get, isConflict, url } from '../api';
import { Dialog, Field } from '../parts';

/** Saving the form unchanged must keep the exact value, so a rounded one is edited as a number. */
const editable = ({ readable = '', value = '' }: Config) => /^\d/.test(readable) ? readable : value;

/** How the server understands a typed duration or size, such as "3 ms" for 3. Empty while that is unknown. */
function useReadable({ name, example }: Config, value: string): string {
  const [readable, setReadable] = useState('');
  useEffect(() => {
    setReadable('');
    // A value with a unit speaks for itself.
    if (!example || !/^\s*-?\d+\s*$/.test(value)) return undefined;
    const abort = new AbortController();
    get<{ readable?: string }>(url('config/value', { name, value }), abort.signal)
      .then(found => setReadable(found.readable ?? ''), () => {});
    return () => abort.abort();
  }, [value]);
  return readable;
}

/** Edits one config. The server refuses a change that can delete messages until the user has confirmed that. */
export function ConfigDialog({ kind, of, config, children, onClose }: {
  kind: string;
  of: string;
  config: Config;
  children: ComponentChildren;
  onClose: (done?: string) => void;
}): JSX.Element {
  const [value, setValue] = useState(editable(config));
  const [isForAll, setForAll] = useState(config.source === 'all brokers' && kind === 'broker');
  const [isReset, setReset] = useState(false);
  const request = { kind, of: isForAll ? '' : of, name: config.name, value: isReset ? null : value };
  const [refused, setRefused] = useState('');
  const needsConsent = refused === JSON.stringify(request);
  const readable = useReadable(config, value);
  const onSubmit = async () => {
    try {
      return await change('configs', { ...request, mayDelete: needsConsent });
    } catch (fault) {
      if (isConflict(fault)) setRefused(JSON.stringify(request));
      throw fault;
    }
  };
  const hint = config.example && `A plain number, or a number with a unit, such as ${config.example}`;
  return (
    <Dialog title={config.name} action="Save" danger={needsConsent} onClose={onClose} onSubmit={onSubmit}>
      {children}
      <Field label="Value" hint={readable ? `That is ${readable}. ${hint}` : hint}>
        <input name="value" value={value} autofocus autocomplete="off" spellcheck={false}
          onInput={event => setValue(event.currentTarget.value)} />
      </Field>
      {kind === 'broker' && <label class="check">
        <input type="checkbox" checked={isForAll} onChange={event => setForAll(event.currentTarget.checked)} />
        For all brokers that do not override it
      </label>}
      {(config.own || isForAll || isReset) && <label class="check">
        <input type="checkbox" checked={isReset} onChange={event => setReset(event.currentTarget.checked)} />
        Remove the override and use the default
      </label>}
      {needsConsent && <label class="check"><input type="checkbox" required /> Allow existing messages to be deleted</label>}
    </Dialog>
  );
}
