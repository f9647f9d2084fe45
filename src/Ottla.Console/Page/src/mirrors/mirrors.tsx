import { useEffect, useState } from 'preact/hooks';
import { url, useData } from '../api';
import { Shown } from '../parts';
import { MirrorSection } from './mirror-section';
import type { Mirrors } from './types';

export function MirrorsPage() {
  // Apache Kafka logs an error for each request, so it is asked seldom.
  const [isSupported, setSupported] = useState(true);
  const mirrors = useData<Mirrors>(url('mirrors'), isSupported ? 2000 : 600_000);
  const unsupported = mirrors.data?.unsupported;
  useEffect(() => {
    if (unsupported) setSupported(false);
  }, [unsupported]);
  return <>
    <h1>Mirrors</h1>
    <Shown from={mirrors}>{data => <>
      {data.unsupported && <p class="notice">{data.unsupported}</p>}
      {!data.unsupported && data.mirrors.length === 0 && <p class="lead">
        There are no mirrors. A mirror copies topics from another Kafka cluster with the same offsets.
        Create one with <code>ottla mirror --create</code>.
      </p>}
      {data.mirrors.map(mirror => <MirrorSection key={mirror.name} mirror={mirror} />)}
    </>}</Shown>
  </>;
}
