import { useState } from 'preact/hooks';
import { count, printable } from '../format';
import type { JsonNode } from './json';

/** Children rendered at a time. */
const Step = 200;

const kindOf = (token: string) => token[0] === '"' ? 'string' : /^[tfn]/.test(token) ? 'literal' : 'number';

/** A foldable JSON node. `budget` is roughly how many lines it may show before the user unfolds anything. */
export function JsonView({ node, isLast = true, budget = 2000 }: { node: JsonNode; isLast?: boolean; budget?: number }) {
  const { name, token, children = [] } = node;
  const [isOpen, setOpen] = useState(Math.min(children.length, Step) <= budget);
  const [shown, setShown] = useState(Step);
  const label = name !== undefined && <><span class="json-name">{printable(name)}</span>: </>;
  const comma = isLast ? '' : ',';
  if (!node.children) return <div>{label}<span class={`json-${kindOf(token)}`}>{printable(token)}</span>{comma}</div>;
  const closing = token === '{' ? '}' : ']';
  if (children.length === 0) return <div>{label}{token}{closing}{comma}</div>;
  const visible = children.slice(0, shown);
  const childBudget = budget / Math.max(1, visible.filter(child => child.children).length);
  return (
    <div>
      <button type="button" class="json-fold" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}
        aria-label={`${isOpen ? 'Collapse' : 'Expand'} ${name ?? (token === '{' ? 'object' : 'array')}`} />
      {label}{token}
      {isOpen
        ? <div class="json-children">
          {visible.map((child, at) => <JsonView key={at} node={child} isLast={at === children.length - 1} budget={childBudget} />)}
          {shown < children.length &&
            <button type="button" class="small" onClick={() => setShown(shown + 5 * Step)}>
              Show more ({children.length - shown} left)
            </button>}
        </div>
        : <span class="json-literal"> {count(children.length, token === '{' ? 'field' : 'item')} </span>}
      {closing}{comma}
    </div>
  );
}
