import { useEffect, useMemo } from 'preact/hooks';
import { url } from '../api';
import { Dialog, Field } from '../parts';
import type { Query } from '../search';
import { postForm } from './request';

export function ExportDialog({ topic, query, onClose }: { topic: string; query: Query; onClose: (done?: string) => void }) {
  const abort = useMemo(() => new AbortController(), []);
  useEffect(() => () => abort.abort(), []);
  const onSubmit = async (form: FormData) => {
    const format = String(form.get('format'));
    const address = url('records/search', { topic, ...query.search, limit: undefined, as: format });
    const link = document.createElement('a');
    link.href = URL.createObjectURL(await postForm(address, query.schemas, abort.signal));
    link.download = `${topic}.${format === 'json' ? 'jsonl' : 'csv'}`;
    link.click();
    URL.revokeObjectURL(link.href);
    return `Exported all matching messages to ${link.download}.`;
  };
  return (
    <Dialog title="Export messages" action="Download" onClose={onClose} onSubmit={onSubmit}>
      <p>The file gets all messages of the search{query.search.filter && <> that match <code>{query.search.filter}</code></>}.</p>
      <Field label="Format" hint="In CSV, text that a spreadsheet would run as a formula gets a leading apostrophe.">
        <select name="format">
          <option value="json">JSON lines (exact)</option>
          <option value="csv">CSV (for spreadsheets)</option>
        </select>
      </Field>
    </Dialog>
  );
}
