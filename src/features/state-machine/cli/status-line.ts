/** A state machine's line in `putnext node status`. */
import type { StateMachineStatus } from '../../../distributed/state-machine/member/start.ts'
import { counted } from '../../../stack/base/text/quantities.ts'

const ROLES = {
  waiting: 'waits to be founded or added',
  leader: 'leads',
  follower: 'follows',
  closed: 'reopens its files',
}

export function machineLine(status: StateMachineStatus): string {
  const { name, version, runningVersion, needsUpgrade, role, hasLeader, applied, sessions } = status
  const unsaved = needsUpgrade && runningVersion > 0 ? ' (its files still need "upgrade")' : ''
  const running = [0, version].includes(runningVersion) ? unsaved : ` (the group runs ${runningVersion})`
  const state = role === 'follower' && !hasLeader ? 'has no leader' : ROLES[role]
  const counts = role === 'waiting' ? '' : `, applied entry ${applied}, ${counted(sessions, 'session')}`
  return `  state machine ${name}, version ${version}${running}: ${state}${counts}`
}
