import { type ComponentChildren, type JSX, toChildArray } from 'preact';
import { printable } from './format';

/** A long name, or a long list of names. */
const longText = /\S{21}|.{60}/;

function textOf(children: ComponentChildren): string {
  return toChildArray(children).map(child => typeof child === 'object' ? textOf(child.props.children) : child).join('');
}

/** Shortens a table cell's long text to the room that the other columns leave. A tooltip or a tap shows all of it. */
export function Fitted({ children }: { children: ComponentChildren }): JSX.Element {
  const text = textOf(children);
  if (!longText.test(text)) return <>{children}</>;
  return <span class="fitted" tabIndex={-1} title={printable(text)}><span>{children}</span></span>;
}
