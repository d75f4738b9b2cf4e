/** Breaks explanations into lines that fit a terminal. */
const COLUMNS = 100

/** @param lead - start of the first line; the other lines are indented as far */
export function paragraph(text: string, lead = ''): string {
  const lines: string[] = []
  for (const word of text.split(' ')) {
    const last = lines.at(-1)
    if (last === undefined || lead.length + last.length + word.length >= COLUMNS) lines.push(word)
    else lines[lines.length - 1] = `${last} ${word}`
  }
  return lead + lines.join(`\n${' '.repeat(lead.length)}`)
}
