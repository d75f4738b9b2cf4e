/** Failed actions, a lost connection, events that were left out, the findings of checkers, and the verdict. */
import { signal } from '@preact/signals'
import type { VNode } from 'preact'
import type { EventView } from '../timeline/api-types.ts'
import { counted } from './format.ts'
import { standingProblems } from './problems.ts'
import { actionWarnings, isConnected, problem } from './server.ts'
import { now, selected } from './state.ts'
import { latestLeader } from './timeline/turns.ts'

/** Most problems that are shown at a time. */
const PROBLEMS_MAX = 3

/** Ids of the newest finding of each kind that the user has dismissed. Older ones go with them. */
const dismissed = { bad: signal(-1), warn: signal(-1), good: signal(-1) }
const kindOf = ({ isProblem, isWarning }: EventView): keyof typeof dismissed =>
  isWarning ? 'warn' : isProblem ? 'bad' : 'good'

const Dismiss = ({ run }: { readonly run: () => void }): VNode => (
  <button type="button" class="dismiss" aria-label="Dismiss" title="Dismiss" onClick={run}>
    ×
  </button>
)

function Finding({ finding }: { readonly finding: EventView }): VNode {
  const kind = kindOf(finding)
  return (
    <p class={kind}>
      <span>{finding.text}</span>
      <button type="button" onClick={() => (selected.value = finding.id)}>
        Show
      </button>
      <Dismiss run={() => (dismissed[kind].value = finding.id)} />
    </p>
  )
}

export function Notices(): VNode {
  const leftOut = now.value?.extent.leftOut ?? 0
  const all = (now.value?.findings ?? []).filter(one => one.id > dismissed[kindOf(one)].value)
  const findings = all.filter(({ isWarning }) => !isWarning)
  // A deviation that has grown is reported again, with the same key.
  const warnings = new Map(all.filter(({ isWarning }) => isWarning).map(one => [one.key, one]))
  const problems = standingProblems(now.value?.findings ?? []).filter(one => findings.includes(one))
  const results = findings.filter(({ isProblem }) => !isProblem)
  const leader = latestLeader.value
  return (
    <aside class="notices" aria-label="Notices">
      <div role="alert">
        {!isConnected.value && (
          <p class="bad">The server does not answer. Start the command again, and load its page.</p>
        )}
        {problem.value !== null && (
          <p class="bad">
            <span>{problem.value}</span>
            <Dismiss run={() => (problem.value = null)} />
          </p>
        )}
        {actionWarnings.value.map(text => (
          <p key={text} class="warn">
            <span>{text}</span>
            <Dismiss run={() => (actionWarnings.value = actionWarnings.value.filter(one => one !== text))} />
          </p>
        ))}
      </div>
      {now.value?.load?.flaws.map(text => (
        <p key={text} class="warn">
          {text}
        </p>
      ))}
      {leftOut > 0 && (
        <p class="warn" id="left-out">
          {counted(leftOut, 'event')} {leftOut === 1 ? 'was' : 'were'} left out, because events came too fast.
          The rates count all.
        </p>
      )}
      {(problems.length > 0 ? problems.slice(0, PROBLEMS_MAX) : results.slice(-1)).map(finding => (
        <Finding key={finding.id} finding={finding} />
      ))}
      {[...warnings.values()].slice(-PROBLEMS_MAX).map(finding => (
        <Finding key={finding.id} finding={finding} />
      ))}
      <span class="spoken" role="status">
        {leader && `${leader.lane} ${leader.text}`}
      </span>
    </aside>
  )
}
