import { url } from '../api';
import { Dialog, Field } from '../parts';
import type { Query } from '../search';
import { postForm } from './request';

const LimitMax = 10_000;

export function ExportDialog({ topic, query, onClose }: { topic: string; query: Query; onClose: (done?: string) => void }) {
  const onSubmit = async (form: FormData) => {
    const format = String(form.get('format'));
    const address = url('records/search', { topic, ...query.search, limit: String(form.get('limit')), as: format });
    const link = document.createElement('a');
    link.href = URL.createObjectURL(await postForm(address, query.schemas));
    link.download = `${topic}.${format === 'json' ? 'jsonl' : 'csv'}`;
    link.click();
    URL.revokeObjectURL(link.href);
    return `Exported ${link.download}.`;
  };
  const hint = query.search.from === 'latest'
    ? 'The file has the newest matches and may include some older ones.'
    : 'The export starts at the first page of the search.';
  return (
    <Dialog title="Export messages" action="Download" onClose={onClose} onSubmit={onSubmit}>
      <Field label="Format" hint="In CSV, text that a spreadsheet would run as a formula gets a leading apostrophe.">
        <select name="format">
          <option value="json">JSON lines (exact)</option>
          <option value="csv">CSV (for spreadsheets)</option>
        </select>
      </Field>
      <Field label="Number of messages" hint={hint}>
        <input name="limit" type="number" min="1" max={LimitMax} defaultValue="1000" required />
      </Field>
    </Dialog>
  );
}
