import type { Field } from './api';
import { printable } from './format';

const DumpMax = 64 << 10;
const PreviewMax = 300;

const hexOf = (byte: number) => byte.toString(16).padStart(2, '0');

/** The number of bytes that the page has; less than `size` if the server truncated the field. */
export const loadedSize = ({ text, hex }: Field) => hex === undefined ? new TextEncoder().encode(text).length : hex.length / 2;

export const isCompleteText = (field?: Field) => !field || (field.text !== undefined && loadedSize(field) === field.size);

/** A small number is valid UTF-8 by accident, but is shown in hex like a larger one. */
export function preview(field: Field) {
  if (field.text !== undefined && !(field.size <= 8 && field.text.startsWith('\0'))) return printable(field.text.slice(0, PreviewMax));
  return `0x${Array.from(bytesOf(field).subarray(0, PreviewMax / 2), hexOf).join('')}`;
}

export function fieldOf(bytes: Uint8Array): Field {
  try {
    return { text: new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes), size: bytes.length };
  } catch {
    return { hex: Array.from(bytes, hexOf).join(''), size: bytes.length };
  }
}

export const bytesOf = ({ text, hex }: Field): Uint8Array => text === undefined
  ? Uint8Array.from({ length: hex!.length / 2 }, (_, at) => parseInt(hex!.slice(2 * at, 2 * at + 2), 16))
  : new TextEncoder().encode(text);

/** A hex dump with 16 bytes on each line. */
export function dump(field: Field) {
  const all = bytesOf(field);
  const rows = Array.from({ length: Math.ceil(Math.min(all.length, DumpMax) / 16) }, (_, row) => {
    const bytes = [...all.subarray(16 * row, 16 * row + 16)];
    const letters = bytes.map(byte => byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '.').join('');
    return `${(16 * row).toString(16).padStart(6, '0')}  ${bytes.map(hexOf).join(' ').padEnd(47)}  ${letters}`;
  });
  if (all.length > DumpMax) rows.push('… Download the file to see the rest.');
  return rows.join('\n');
}
