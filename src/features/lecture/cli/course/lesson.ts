/** Makes the steps of a presentation from a part's README: one step for each section. */
import type { Lesson } from '../../../../tools/timeline/answers.ts'

const ANSWER = /<details>\s*(?:<summary>.*?<\/summary>)?(.*?)<\/details>/s
const FENCED = /^```.*\n([\s\S]*?)^```$/m
const ITEM = /^(?=(?:[-*]|\d+\.) )/m

export function parseLesson(markdown: string): Lesson {
  const [head = '', ...sections] = markdown.replaceAll('\r\n', '\n').split(/^## /m)
  const steps = sections.map(section => {
    const [heading = '', ...lines] = section.split('\n')
    const body = lines.join('\n')
    const answer = ANSWER.exec(body)?.[1]
    const text = paragraphsOf(body.replace(ANSWER, ''))
    return answer === undefined ? { heading, text } : { heading, text, answer: paragraphsOf(answer) }
  })
  return { title: plainText(/^# (.*)/m.exec(head)?.[1] ?? ''), steps }
}

/** Each line of code, each item of a list and each row of a table becomes a paragraph. */
function paragraphsOf(markdown: string): string[] {
  return markdown
    .split(FENCED)
    .flatMap((piece, index) => (index % 2 === 0 ? piece.split(/\n\s*\n/).flatMap(proseOf) : codeOf(piece)))
    .filter(paragraph => paragraph !== '')
}

function codeOf(block: string): string[] {
  return block.split('\n').flatMap(line => (line.trim() === '' ? [] : `\`${line.replaceAll('`', "'")}\``))
}

function proseOf(block: string): string[] {
  const text = block.trim()
  if (!text.startsWith('|')) return text.split(ITEM).map(item => plainText(item.replace(/^[-*] /, '• ')))
  const [, , ...rows] = text.split('\n')
  return rows.map(row => row.split('|').slice(1, -1).map(plainText).join(' — '))
}

/** Removes pictures, the targets of links, and emphasis. Code stays as it is. */
function plainText(markdown: string): string {
  return markdown
    .replace(/(`[^`]*`)|!\[[^\]]*\]\([^)]*\)/g, '$1')
    .replace(/(`[^`]*`)|\[([^\]]*)\]\([^)]*\)/g, '$1$2')
    .replace(/(`[^`]*`)|\*\*?(\S[^*]*)\*\*?/g, '$1$2')
    .replace(/\s+/g, ' ')
    .trim()
}
