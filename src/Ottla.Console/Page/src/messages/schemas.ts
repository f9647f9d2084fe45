/** The form fields that select how the server decodes a topic. They are stored in the browser. */
export type Schemas = Record<typeof names[number], string>;

const names = ['schema', 'message', 'keySchema', 'keyMessage'] as const;

export const schemasFrom = (get: (name: string) => unknown) =>
  Object.fromEntries(names.map(name => [name, String(get(name) ?? '').trim()])) as Schemas;

export const loadSchemas = (topic: string) => schemasFrom(name => localStorage.getItem(`${name}:${topic}`));

export function saveSchemas(topic: string, schemas: Schemas) {
  for (const name of names) {
    if (schemas[name]) localStorage.setItem(`${name}:${topic}`, schemas[name]);
    else localStorage.removeItem(`${name}:${topic}`);
  }
}
