/** The name is in the query, because a browser would remove the path segments . and .. */
export const connectorPath = (name: string): string => `/connect?${new URLSearchParams({ name })}`;
