/** The lines on certificates, the store, state machines and the centre in `putnext node status`. */
import type { StateMachineStatus } from '../../../../distributed/state-machine/member/start.ts'
import type { NodeStatus } from '../../../../node/status/node-status.ts'
import { counted } from '../../../../stack/base/text/counted.ts'
import type { StatusText } from '../../../../tools/cli/plugin.ts'

export function statusText(status: NodeStatus): StatusText {
  const { certificateProblem, overdueRevocation, fullDisks = [], stateMachines = {}, centre } = status
  return {
    warnings: [
      ...[certificateProblem, overdueRevocation].filter(one => one !== undefined),
      ...fullDisks.map(part => ({ message: `the ${part} disk is full: its last write failed` })),
    ],
    lines: [
      ...Object.values(stateMachines).map(machineLine),
      ...(centre === undefined ? [] : centreLines(centre)),
    ],
  }
}

const ROLES = {
  waiting: 'waits to be founded or added',
  leader: 'leads',
  follower: 'follows',
  closed: 'reopens its files',
}

function machineLine(status: StateMachineStatus): string {
  const { name, version, runningVersion, needsUpgrade, role, hasLeader, applied, sessions } = status
  const unsaved = needsUpgrade && runningVersion > 0 ? ' (its files still need "upgrade")' : ''
  const running = [0, version].includes(runningVersion) ? unsaved : ` (the group runs ${runningVersion})`
  const state = role === 'follower' && !hasLeader ? 'has no leader' : ROLES[role]
  const counts = role === 'waiting' ? '' : `, applied entry ${applied}, ${counted(sessions, 'session')}`
  return `  state machine ${name}, version ${version}${running}: ${state}${counts}`
}

function centreLines(centre: NonNullable<NodeStatus['centre']>): string[] {
  const { address, unreachable, applied, isOnTrial, packages, pending, refused, serving, problems } = centre
  const { crashes } = centre
  const image =
    applied === null ? 'only its own file' : `assignment ${applied}${isOnTrial ? ', on trial' : ''}`
  const versions = Object.entries(packages).map(([name, version]) => `${name} ${version}`)
  return [
    `  centre ${address.join(', ')}: ${unreachable === null ? 'reached' : 'not reached'}; ${image}`,
    ...(unreachable === null ? [] : [`  warning: ${unreachable}`]),
    ...(versions.length === 0 ? [] : [`  packages: ${versions.join(', ')}`]),
    ...(pending.length === 0 ? [] : [`  after a restart: ${pending.join(', ')}`]),
    ...(refused === null ? [] : [`  refused: ${refused.replaceAll('\n', '; ')}`]),
    ...(serving ? [] : ['  warning: the services have not started']),
    ...(crashes === undefined
      ? []
      : [
          `  warning: crashed ${counted(crashes.count, 'time')} in the last hour, last: ${crashes.reason.replaceAll('\n', '; ')}`,
        ]),
    ...problems.map(problem => `  warning: ${problem}`),
  ]
}
