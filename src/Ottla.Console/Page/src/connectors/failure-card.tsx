import type { JSX } from 'preact';
import type { Instance } from './types';

export function FailureCard({ instance, seesFailures }: { instance: Instance; seesFailures: boolean }): JSX.Element {
  const { task, failure } = instance;
  return (
    <section class="card failure">
      <h2>{task === undefined ? 'The connector' : `Task ${task}`} has failed</h2>
      {!seesFailures && <p>You need the DescribeConfigs permission on the cluster to see the exception.</p>}
      {failure && <>
        <p><strong>Exception:</strong> {failure.exception}</p>
        {failure.rootCause && <p><strong>Root cause:</strong> {failure.rootCause}</p>}
        <details>
          <summary>Stack trace</summary>
          <pre tabIndex={0}>{failure.trace}</pre>
        </details>
      </>}
    </section>
  );
}
