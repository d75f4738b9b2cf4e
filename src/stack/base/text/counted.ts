/** Formats a count with its noun: `1 link`, `2 links`, `3 processes`. */
export function counted(count: number, noun: string): string {
  const end = count === 1 ? '' : noun.endsWith('s') ? 'es' : 's'
  return `${count} ${noun}${end}`
}
