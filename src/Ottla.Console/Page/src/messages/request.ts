import { answer, sentence } from '../api';

/** Posts a form, because a schema does not fit into an address. Throws an error with a message for the user. */
export async function postForm(address: string, fields: Record<string, string>, signal?: AbortSignal) {
  try {
    const response = await fetch(address, { method: 'POST', body: new URLSearchParams(fields), signal });
    if (!response.ok) await answer(response);
    return await response.blob();
  } catch (fault) {
    throw new Error(sentence(fault), { cause: fault });
  }
}
