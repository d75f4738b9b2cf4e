/** Makes the steps of a presentation from a part's README: one step for each section. */
import type { Lesson } from '../../../../tools/timeline/api-types.ts'

const ANSWER = /<details>\s*(?:<summary>.*?<\/summary>)?(.*?)<\/details>/s
const FENCED = /^```.*\n([\s\S]*?)^```$/m
const ITEM = /^(?=(?:[-*]|\d+\.) )/m

export function parseLesson(markdown: string): Lesson {
  const [head = '', ...sections] = markdown.replaceAll('\r\n', '\n').split(/^## /m)
  const steps = sections.map(section => {
    const [heading = '', ...lines] = section.split('\n')
    const body = lines.join('\n')
    const answer = ANSWER.exec(body)?.[1]
    const text = splitParagraphs(body.replace(ANSWER, ''))
    return answer === undefined ? { heading, text } : { heading, text, answer: splitParagraphs(answer) }
  })
  return { title: plainText(/^# (.*)/m.exec(head)?.[1] ?? ''), steps }
}

/** Each line of code, each item of a list and each row of a table becomes a paragraph. */
function splitParagraphs(markdown: string): string[] {
  return markdown
    .split(FENCED)
    .flatMap((segment, index) =>
      index % 2 === 0 ? segment.split(/\n\s*\n/).flatMap(proseParagraphs) : codeLines(segment),
    )
    .filter(paragraph => paragraph !== '')
}

function codeLines(block: string): string[] {
  return block.split('\n').flatMap(line => (line.trim() === '' ? [] : `\`${line.replaceAll('`', "'")}\``))
}

function proseParagraphs(block: string): string[] {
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
