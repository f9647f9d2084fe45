import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { Loaded, Overview, QuorumOutage } from './api';

/** What every page shares: the cluster at a glance, whether it may be changed, and where to say what was done. */
export interface Desk { say: (text: string) => void; overview: Loaded<Overview>; readOnly: boolean; outage?: QuorumOutage }

export const DeskContext = createContext<Desk>({ say: () => {}, overview: { reload: () => {} }, readOnly: true });

export const useDesk = () => useContext(DeskContext);
