/** The pages for teachers, one for each fallacy of distributed computing. */
import { readdirSync, readFileSync } from 'node:fs'

const FOLDER = new URL('../../docs/guides/fallacies/', import.meta.url)

/** By the name of the lab, as `1-reliable`: as somebody has it who prints it. */
export const PRINTED: ReadonlyMap<string, string> = new Map(
  readdirSync(FOLDER).map(file => [file.replace(/\.md$/, ''), readFileSync(new URL(file, FOLDER), 'utf8')]),
)

/** Joins the long lines of a lab's output, which go on after four spaces to fit on paper. */
export const withWholeLines = (page: string): string =>
  page.replace(/^```console\n[\s\S]*?^```/gm, block => block.replace(/\n {4}(?=\S)/g, ' '))

export const PAGES: ReadonlyMap<string, string> = new Map(
  [...PRINTED].map(([name, text]) => [name, withWholeLines(text)]),
)
