/** `putnext course list`. */

import { tableText } from '../../../../stack/base/text/table.ts'
import type { CommandRun } from '../../../../tools/cli/command.ts'
import { courseLine, folderOf } from './course-folder.ts'
import { readLesson } from './material.ts'
import { PARTS } from './parts.ts'

export const courseList: CommandRun = async ({ args, out }) => {
  const folder = folderOf(args)
  const parts = PARTS.map((name, index) => ({
    number: index + 1,
    name,
    state: folder.stateOf(name),
    title: readLesson(name).title,
  }))
  const rows = parts.map(({ number, name, state, title }) => [`${number}`.padStart(2), name, state, title])
  out.report({ folder: folder.path, parts }, tableText(rows, out.columns, { hasHead: false }))
  const next = parts.find(({ state }) => state !== 'passed')
  if (next === undefined) return out.note('You have passed all parts.')
  out.note(`next: ${courseLine(args, `${next.state === 'not begun' ? 'start' : 'check'} ${next.name}`)}`)
}
