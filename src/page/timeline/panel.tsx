/** The timeline: a lane for each node, in which time runs down. */
import type { VNode } from 'preact'
import type { RowsAnswer } from '../../timeline/answers.ts'
import { answerTo } from '../server.ts'
import { filter, isRunning, selected } from '../state.ts'

const rows = answerTo<RowsAnswer>(
  'rows',
  () => ({ ...filter.value, around: selected.value ?? undefined, selected: selected.value ?? undefined }),
  () => isRunning.value && selected.value === null,
)

export function TimelinePanel(): VNode {
  return (
    <section class="panel timeline" aria-label="Timeline">
      {rows.value?.events.map(({ id, row, lane, text }) => (
        <div key={id}>{`${row} ${lane} ${text}`}</div>
      ))}
    </section>
  )
}
