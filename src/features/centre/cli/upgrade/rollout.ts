/** `putnext upgrade start`, `status`, `stop`, `undo`, `approve`, `history` and `remove`. */

import { existsSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { printable } from '../../../../stack/base/text/printable.ts'
import { readFileBytes, readTextFile } from '../../../../stack/host/file/text-file.ts'
import type { CommandRun, Invocation } from '../../../../tools/cli/command.ts'
import { EXIT_CHECK_FAILED, EXIT_DONE } from '../../../../tools/cli/exit-codes.ts'
import { findProposal, shortId } from '../../service/config/approvals.ts'
import { ARCHIVE_BYTES_MAX } from '../../service/package/archive.ts'
import { readRelease } from '../../service/package/release.ts'
import type { UpgradeStarted, UpgradeStatus, UpgradeSummary } from '../../service/upgrade/answers.ts'
import { sendPackage, type UpgradeRequest } from '../../service/upgrade/send-package.ts'
import { type CentreCall, callCentre, openCentre } from '../call-centre.ts'
import { retryingCall } from '../retrying-call.ts'
import { historyText, stageText, statusText, upgradeText } from './rollout-text.ts'

const POLL_MS = 250

async function parseStages({ args }: Invocation, call: CentreCall): Promise<UpgradeRequest> {
  const probe = args.string('probe')
  if (probe !== undefined) await call('upgrade.check-probe', { probe })
  const times = { watchMs: args.number('watch'), timeoutMs: args.number('timeout') }
  return { ...times, isAllAtOnce: args.flag('all-at-once'), isIdleAllowed: args.flag('allow-idle'), probe }
}

/** Shows the progress of an upgrade until it ends. */
async function waitForEnd(
  { out, signal }: Invocation,
  call: CentreCall,
  first: UpgradeSummary,
): Promise<UpgradeSummary> {
  const query = retryingCall(call)
  let [upgrade, shown] = [first, '']
  try {
    while (upgrade.endedMs === null) {
      const stage = stageText(upgrade)
      out.progress(
        upgrade.waiting === null ? stage : `${stage}; ${printable(upgrade.waiting)}`,
        stage !== shown,
      )
      shown = stage
      await delay(POLL_MS, undefined, { signal })
      const answer = await query<UpgradeSummary>('upgrade.progress', { id: first.id })
      upgrade = answer ?? { ...upgrade, waiting: 'waiting for a centre to answer' }
    }
    return upgrade
  } finally {
    out.progressDone(
      upgrade.endedMs === null ? 'the upgrade goes on; "putnext upgrade stop" rolls it back' : undefined,
    )
  }
}

function exitCodeOf({ out }: Invocation, upgrade: UpgradeSummary | null): number {
  if (upgrade?.state !== 'taken-back') return EXIT_DONE
  out.failed({ code: 'ERR_CHECK_FAILED', message: `the upgrade was rolled back: ${upgrade.reason}` })
  return EXIT_CHECK_FAILED
}

/** Prints the centre's answer, or the end of the upgrade that it started. @returns that upgrade */
async function follow(
  invocation: Invocation,
  call: CentreCall,
  started: UpgradeStarted,
): Promise<UpgradeSummary | null> {
  const { args, out } = invocation
  if ('upgrade' in started) {
    const upgrade = args.flag('no-wait')
      ? started.upgrade
      : await waitForEnd(invocation, call, started.upgrade)
    out.report({ upgrade }, upgradeText(upgrade))
    return upgrade
  }
  if ('unchanged' in started)
    out.report(
      started,
      `${started.unchanged.name} ${started.unchanged.version} is the current version already`,
    )
  else
    out.report(
      started,
      `nothing has changed yet: a second user must run "putnext upgrade approve ${shortId(started.proposal)}"`,
    )
  return null
}

export const upgradeStart: CommandRun = async invocation => {
  const { args, out } = invocation
  const file = args.required('PACKAGE')
  const archive = readFileBytes(file, { maxBytes: ARCHIVE_BYTES_MAX })
  const signature = existsSync(`${file}.minisig`) ? readTextFile(`${file}.minisig`) : ''
  const release = await readRelease(archive, signature, null)
  const call = await openCentre(invocation)
  const options = { ...(await parseStages(invocation, call)), isOlderAllowed: args.flag('allow-older') }
  const started = await out.waitFor(`sending ${file}`, sendPackage(call, { release, archive }, options))
  return exitCodeOf(invocation, await follow(invocation, call, started))
}

export const upgradeUndo: CommandRun = async invocation => {
  const call = await openCentre(invocation)
  const started = await call<UpgradeStarted>('upgrade.undo', {
    name: invocation.args.optional('NAME'),
    ...(await parseStages(invocation, call)),
  })
  return exitCodeOf(invocation, await follow(invocation, call, started))
}

export const upgradeApprove: CommandRun = async invocation => {
  const call = await openCentre(invocation)
  const proposals = await call<UpgradeStatus['proposals']>('upgrade.proposals')
  const { id, lines } = findProposal(proposals, invocation.args.required('ID'))
  for (const line of lines) invocation.out.note(printable(line))
  return exitCodeOf(
    invocation,
    await follow(invocation, call, await call<UpgradeStarted>('upgrade.approve', { id })),
  )
}

export const upgradeStop: CommandRun = async invocation => {
  const call = await openCentre(invocation)
  await follow(invocation, call, await call<UpgradeStarted>('upgrade.stop'))
}

export const upgradeStatus: CommandRun = async invocation => {
  const { args, out } = invocation
  const call = await openCentre(invocation)
  const last = args.flag('wait') ? (await call<UpgradeSummary[]>('upgrade.history')).at(-1) : undefined
  const ended = last === undefined ? null : await waitForEnd(invocation, call, last)
  const status = await out.waitFor('asking the nodes', call<UpgradeStatus>('upgrade.status'))
  out.report(status, () => statusText(status, args.flag('all'), out.columns))
  return exitCodeOf(invocation, ended)
}

export const upgradeHistory: CommandRun = async invocation => {
  const upgrades = await callCentre<UpgradeSummary[]>(invocation, 'upgrade.history')
  invocation.out.report({ upgrades }, () => historyText(upgrades, invocation.out.columns))
}

export const upgradeRemove: CommandRun = async invocation => {
  const name = invocation.args.required('NAME')
  invocation.out.report(await callCentre(invocation, 'upgrade.remove', { name }), `removed ${name}`)
}
