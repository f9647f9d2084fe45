import { useEffect, useState } from 'preact/hooks';

export interface RowSelection {
  names: string[];
  canSelect: (name: string) => boolean;
  has: (name: string) => boolean;
  set: (names: string[], isSelected: boolean) => void;
}

/** The selected rows of a list. A row stays selected while a search hides it, but not after it has ceased to exist. */
export function useRowSelection(selectable: string[]): RowSelection {
  const [selected, setSelected] = useState(new Set<string>());
  const existing = new Set(selectable);
  const names = [...selected].filter(name => existing.has(name));
  useEffect(() => {
    if (names.length < selected.size) setSelected(known => new Set([...known].filter(name => existing.has(name))));
  }, [names.length, selected.size]);

  const set = (changed: string[], isSelected: boolean) => setSelected(known => {
    const next = new Set(known);
    for (const name of changed) {
      if (isSelected) next.add(name);
      else next.delete(name);
    }
    return next;
  });
  return { names, canSelect: name => existing.has(name), has: name => selected.has(name), set };
}
