import { useEffect, useState } from 'preact/hooks';
import { get, url } from '../api';
import type { Subjects } from './types';

/** The names of the registry's subjects. The list is empty while it loads, and without a registry. */
export function useSubjects(): string[] {
  const [subjects, setSubjects] = useState<string[]>([]);
  useEffect(() => {
    const abort = new AbortController();
    get<Subjects>(url('subjects'), abort.signal).then(found => setSubjects(found.subjects), () => {});
    return () => abort.abort();
  }, []);
  return subjects;
}
