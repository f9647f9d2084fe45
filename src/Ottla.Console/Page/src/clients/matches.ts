/** Whether each word of the search is in one of the fields, in any case. */
export function matches(search: string, fields: (string | undefined)[]): boolean {
  const text = fields.join(' ').toLowerCase();
  return search.toLowerCase().split(' ').every(word => text.includes(word));
}
