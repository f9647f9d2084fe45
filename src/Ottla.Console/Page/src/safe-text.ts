import { type ComponentChildren, options } from 'preact';
import { printable } from './format';

/** The text of these elements is a value that the user submits. */
const inputs = new Set(['textarea', 'option']);

function escaped(children: ComponentChildren): ComponentChildren {
  if (typeof children === 'string') return printable(children.replaceAll('\r\n', '\n'), true);
  return Array.isArray(children) ? children.map(escaped) : children;
}

/**
 * Escapes control characters and invisible characters in all text that the pages render. Clients choose many of the
 * names, and one that reverses the direction of text would disguise the sentence around it.
 */
export function escapeRenderedText(): void {
  const previous = options.vnode?.bind(options);
  options.vnode = node => {
    if (typeof node.type === 'string' && !inputs.has(node.type)) node.props.children = escaped(node.props.children);
    previous?.(node);
  };
}
