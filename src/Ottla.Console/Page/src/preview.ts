import { useRef, useState } from 'preact/hooks';
import { isConflict } from './api';

export interface Preview<T> {
  shown?: T;
  /** Discards the preview, also one that is still loading. Call it whenever the form changes. */
  discard: () => void;
  load: (request: Promise<T>) => Promise<undefined>;
  /** Discards the preview if the server finds it outdated. */
  apply: (request: Promise<string>) => Promise<string>;
}

/** The preview of a change, which always belongs to the current contents of its form. */
export function usePreview<T>(): Preview<T> {
  const [shown, setShown] = useState<T>();
  const edits = useRef(0);
  const discard = () => {
    edits.current++;
    setShown(undefined);
  };
  const load = async (request: Promise<T>) => {
    const editsBefore = edits.current;
    const loaded = await request;
    if (edits.current === editsBefore) setShown(loaded);
    return undefined;
  };
  const apply = async (request: Promise<string>) => {
    try {
      return await request;
    } catch (fault) {
      if (isConflict(fault)) discard();
      throw fault;
    }
  };
  return { shown, discard, load, apply };
}
