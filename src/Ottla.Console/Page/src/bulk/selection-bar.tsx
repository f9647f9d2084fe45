import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { useDesk } from '../desk';
import { count, number } from '../format';
import { type Candidate, DeleteDialog, type Kind } from './delete-dialog';
import type { RowSelection } from './row-selection';

/** The actions on the selected rows. It stays at the bottom of the window, however long the list is. */
export function SelectionBar({ kind, selection, candidates, reload }: {
  kind: Kind;
  selection: RowSelection;
  candidates: Candidate[];
  reload: () => void;
}): JSX.Element {
  const { say } = useDesk();
  // The dialog gets a copy, so that a refresh of the list cannot change what the user confirms.
  const [confirming, setConfirming] = useState<Candidate[]>();
  const hiddenCount = candidates.filter(candidate => candidate.isHidden).length;
  const close = (done?: string) => {
    setConfirming(undefined);
    if (done) say(done);
    reload();
  };
  return <>
    {candidates.length > 0 && <div class="selection-bar">
      <button class="danger" onClick={() => setConfirming(candidates)}>Delete {count(candidates.length, kind)}</button>
      <button onClick={() => selection.set(selection.names, false)}>Clear selection</button>
      {hiddenCount > 0 && <span>The search hides {number(hiddenCount)} of them.</span>}
    </div>}
    {confirming &&
      <DeleteDialog kind={kind} candidates={confirming} onDeleted={name => selection.set([name], false)} onClose={close} />}
  </>;
}
