/** Scalars and names keep their source text: JSON.parse would round long numbers and drop duplicate names. */
export interface JsonNode {
  name?: string;
  /** A scalar, or the opening bracket of a container. */
  token: string;
  children?: JsonNode[];
}

/** Rendering recurses, so deeper documents are shown as text. */
const DepthMax = 100;

function endOfString(text: string, start: number) {
  let at = start + 1;
  while (text[at] !== '"') at += text[at] === '\\' ? 2 : 1;
  return at + 1;
}

/** Returns undefined unless the text is a JSON object or array. */
export function parseJson(text: string): JsonNode | undefined {
  try {
    JSON.parse(text);
  } catch {
    return undefined;
  }
  const root: JsonNode = { token: '[', children: [] };
  const open = [root];
  const tokens = /["{}[\]]|[^\s"{}[\],:]+/g;
  let name: string | undefined;
  for (let match = tokens.exec(text); match; match = tokens.exec(text)) {
    if (match[0] === '"') tokens.lastIndex = endOfString(text, match.index);
    const token = text.slice(match.index, tokens.lastIndex);
    const parent = open.at(-1)!;
    if (token === '}' || token === ']') {
      open.pop();
    } else if (parent.token === '{' && name === undefined) {
      name = token;
    } else {
      const node: JsonNode = { name, token, children: token === '{' || token === '[' ? [] : undefined };
      name = undefined;
      parent.children!.push(node);
      if (node.children && open.push(node) > DepthMax) return undefined;
    }
  }
  const top = root.children![0];
  return top?.children && top;
}
