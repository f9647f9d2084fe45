import { url } from '../api';
import { Dialog, Field } from '../parts';
import { postForm } from './request';
import { saveSchemas, type Schemas, schemasFrom } from './schemas';

export function SchemaDialog({ topic, schemas, onClose }: { topic: string; schemas: Schemas; onClose: (done?: string) => void }) {
  const onSubmit = async (form: FormData) => {
    const changed = schemasFrom(name => form.get(name));
    // The smallest search, so that the server validates the schemas while the dialog is still open.
    await postForm(url('records/search', { topic, partition: 0, from: 'offset', value: Number.MAX_SAFE_INTEGER }), changed);
    saveSchemas(topic, changed);
    return changed.schema || changed.keySchema ? 'Schema saved in this browser.' : 'Schema removed.';
  };
  return (
    <Dialog title="Decode with Avro or Protobuf" action="Apply" onClose={onClose} onSubmit={onSubmit}>
      <Field label="Value schema" hint="An Avro schema (JSON) or a .proto file. Leave empty for text, JSON and messages with a schema ID.">
        <textarea name="schema" rows={7} defaultValue={schemas.schema} autofocus spellcheck={false} />
      </Field>
      <Field label="Key schema">
        <textarea name="keySchema" rows={3} defaultValue={schemas.keySchema} spellcheck={false} />
      </Field>
      <div class="pair">
        <Field label="Value message type" hint="Protobuf only">
          <input name="message" defaultValue={schemas.message} placeholder="Detect" autocomplete="off" />
        </Field>
        <Field label="Key message type" hint="Protobuf only">
          <input name="keyMessage" defaultValue={schemas.keyMessage} placeholder="Detect" autocomplete="off" />
        </Field>
      </div>
    </Dialog>
  );
}
