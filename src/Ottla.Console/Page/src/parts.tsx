import { cloneElement, type ComponentChildren, type VNode } from 'preact';
import { useEffect, useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { type Loaded, sentence } from './api';
import { duration } from './format';

export type Tone = 'good' | 'warn' | 'bad' | 'quiet';

export const Badge = ({ tone, children }: { tone: Tone; children: ComponentChildren }) => <span class={`badge ${tone}`}>{children}</span>;

export const Figure = ({ name, value, tone, note }: { name: string; value: ComponentChildren; tone?: Tone; note?: string }) => (
  <div class={`figure ${tone ?? ''}`}><dt>{name}</dt><dd>{value}{note && <small>{note}</small>}</dd></div>
);

/** Says how old the page is, while nothing newer comes. */
export function Age({ of = Date.now() }: { of?: number }) {
  const [now, setNow] = useState(Date.now);
  useEffect(() => { const timer = setInterval(() => setNow(Date.now()), 1000); return () => clearInterval(timer); }, []);
  return <span aria-live="off"> The data shown is {duration(now - of)} old.</span>;
}

/** Says that the cluster is asked, and after two seconds for how long nobody has answered. */
export function Asking() {
  const [seconds, setSeconds] = useState(0);
  useEffect(() => { const timer = setInterval(() => setSeconds(known => known + 1), 1000); return () => clearInterval(timer); }, []);
  return <p class="loading"><span role="status">Loading…</span>{seconds >= 2 && ` No response for ${seconds} s. The brokers may be busy or offline.`}</p>;
}

/** Where somebody without a mouse goes on after a page, or what had the focus, is gone. */
export const toMain = () => document.getElementById('main')?.focus({ preventScroll: true });

/** Shows what was loaded; before that that it loads, and above it why it may be old. */
export function Shown<T>({ from, children }: { from: Loaded<T>; children: (data: T) => ComponentChildren }) {
  return <>
    {from.error && <p class="notice bad" role="alert">{from.error.replace(/[^.!?]$/, '$&.')}{from.data !== undefined && <Age of={from.at} />}</p>}
    {from.isDenied && <p><button onClick={from.reload}>Try again</button></p>}
    {from.data !== undefined ? children(from.data) : !from.error && <Asking />}
  </>;
}

/** A dialog with a form. It closes with a sentence of what was done, and stays open without one, or with the reason why it was refused. */
export function Dialog({ title, action, danger, children, onSubmit, onClose }: {
  title: string; action: string; danger?: boolean; children: ComponentChildren; onSubmit: (form: FormData) => Promise<string | undefined>; onClose: (done?: string) => void;
}) {
  const dialog = useRef<HTMLDialogElement>(null);
  const [problem, setProblem] = useState('');
  const [isBusy, setBusy] = useState(false);
  useEffect(() => {
    const opener = document.activeElement as HTMLElement;
    dialog.current!.showModal();
    // a dialog that is closed gives the focus back, one that is just taken away does not
    return () => { if (opener.isConnected) opener.focus(); else toMain(); };
  }, []);
  return (
    <dialog ref={dialog} onClose={() => onClose()} aria-labelledby="dialog-title">
      <form onSubmit={async event => {
        event.preventDefault();
        setBusy(true);
        setProblem('');
        try {
          const done = await onSubmit(new FormData(event.currentTarget));
          // After Cancel, another dialog may be open.
          if (done && dialog.current) onClose(done); else setBusy(false);
        } catch (fault) { setProblem(sentence(fault)); setBusy(false); }
      }}>
        <h2 id="dialog-title">{title}</h2>
        {children}
        <div class="dialog-end">
          {problem && <p class="notice bad" role="alert">{problem}</p>}
          <div class="buttons">
            <button type="button" onClick={() => onClose()}>Cancel</button>
            <button type="submit" class={danger ? 'danger' : 'primary'} disabled={isBusy}>{action}</button>
          </div>
        </div>
      </form>
    </dialog>
  );
}

/** An input with its name, and a hint that is read after it. */
export function Field({ label, hint, children }: { label: string; hint?: string; children: VNode<object> }) {
  const id = useId();
  return <div class="field">
    <label for={id}>{label}</label>
    {cloneElement(children, { id, 'aria-describedby': hint && `${id}-hint` })}
    {hint && <small id={`${id}-hint`}>{hint}</small>}
  </div>;
}

/** Says what was done, or why not, for long enough to be read. The region is always there: readers of screens pass over one that comes with its text. */
export function Toast({ text, onGone }: { text: string; onGone: () => void }) {
  // An ordinary effect runs after the next paint, and until then the previous message's timer could clear the new one.
  useLayoutEffect(() => {
    if (!text) return;
    const timer = setTimeout(onGone, Math.max(6000, text.length * 80));
    return () => clearTimeout(timer);
  }, [text]);
  return <div role="status">{text && <p class="toast">{text}</p>}</div>;
}
