import { useEffect, useState } from 'preact/hooks';
import { get, sentence, url } from '../api';
import type { Subjects } from './types';

/** The names of the registry's subjects, or why they are unknown. It is empty while they load. */
export interface SubjectList { names?: string[]; problem?: string }

/** Loads the subjects once. Without a registry, the list of names is empty. */
export function useSubjects(): SubjectList & { loading: Promise<SubjectList> } {
  const [list, setList] = useState<SubjectList>({});
  const [loading] = useState<Promise<SubjectList>>(() => get<Subjects>(url('subjects'))
    .then(found => ({ names: found.subjects }), fault => ({ problem: sentence(fault) })));
  useEffect(() => void loading.then(setList), []);
  return { ...list, loading };
}
