import { useDesk } from '../desk';

/** Browsers offer navigator.clipboard only on HTTPS and localhost. */
async function copy(text: string) {
  if (navigator.clipboard) return navigator.clipboard.writeText(text);
  const onCopy = (event: ClipboardEvent) => {
    event.clipboardData?.setData('text/plain', text);
    event.preventDefault();
  };
  document.addEventListener('copy', onCopy);
  const isCopied = document.execCommand('copy');
  document.removeEventListener('copy', onCopy);
  if (!isCopied) throw new Error('The browser denied access to the clipboard.');
}

export function CopyButton({ what, text }: { what: string; text: () => string | Promise<string> }) {
  const { say } = useDesk();
  const onClick = async () => {
    try {
      await copy(await text());
      say(`Copied the ${what}.`);
    } catch (fault) {
      say(`Cannot copy the ${what}: ${(fault as Error).message}`);
    }
  };
  return <button type="button" class="small" aria-label={`Copy ${what}`} onClick={onClick}>Copy</button>;
}
