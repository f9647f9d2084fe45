import type { JSX } from 'preact';
import type { GroupRow } from '../api';
import { count, number } from '../format';

/** A group's lag in a list. A partition without a committed offset has no lag, although records may wait there. */
export function GroupLag({ group }: { group: GroupRow }): JSX.Element {
  const { lag, uncommittedPartitions = 0 } = group;
  return <>
    {number(lag)}
    {uncommittedPartitions > 0 && (
      <small class="cell-note" title="The group has no committed offset in them.">
        excludes {count(uncommittedPartitions, 'partition')}
      </small>
    )}
  </>;
}
