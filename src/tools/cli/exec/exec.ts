/** `putnext exec`: runs a program in a guest. The node starts while the program does, whose packets wait in the device. */

import { withFailures } from '../../../node/base/failed-module.ts'
import { formatFailure } from '../../../node/base/failure-words.ts'
import type { GuestNode } from '../../../node/gateway/network/guest-node.ts'
import { isLogged } from '../../../node/gateway/network/logged-deviations.ts'
import {
  type LoadNodeCode,
  type OpenNetwork,
  openNetwork,
} from '../../../node/gateway/network/open-network.ts'
import { openRulesFile } from '../../../node/gateway/rules/rules-file.ts'
import { counted } from '../../../stack/base/text/quantities.ts'
import { CLEAN_VERDICT } from '../../../stack/base/verdict-sum.ts'
import { writeError } from '../../../stack/host/file/write-file.ts'
import { setIdFailure } from '../../../stack/host/guest/errors.ts'
import { exitLike, type GuestExit, GuestStartError } from '../../../stack/host/guest/guest.ts'
import { wasHangupIgnored } from '../../../stack/host/guest/inherited.ts'
import type { CommandRun, Invocation } from '../command.ts'
import { EXIT_CHECK_FAILED, EXIT_FAILED, ExitError } from '../exit-codes.ts'
import type { Output } from '../output.ts'
import { showVerdict, verdictRules } from '../verdict.ts'
import { type ExecPlan, planExec } from './exec-plan.ts'

/** Time that a program gets to end before the node is loaded, in ms. Loading cannot be interrupted. */
const HEAD_START_MS = 10

const FAILURE_HINT = '  hint: fix the module, and run again; "putnext module check FILE" runs it by itself'

export const exec: CommandRun = async invocation => {
  const { args, out, host } = invocation
  // Until the program runs, a signal just ends this process: the guest's helpers clean up.
  const endWith = host.yieldToProgram?.()
  const ignoresHangup = endWith !== undefined && wasHangupIgnored()
  if (ignoresHangup) process.on('SIGHUP', () => {})
  const plan = await planExec(invocation)
  const { options, listFile } = plan
  const rules = verdictRules(invocation)
  try {
    const writeList = listFile === undefined ? null : listWriter(out, listFile)
    // Only modules, mocks and a control port use the features, which take long to load.
    const features = plan.isNodeFirst ? await host.features() : []
    const load: LoadNodeCode = async () => (await import('./exec-node.ts')).nodeCode(features)
    const network = await openNetwork(options, load, (_, text) => out.note(`putnext: ${text}`))
    let captureFailure: string | undefined
    const start = async (): Promise<GuestNode> =>
      (await import('./exec-node.ts')).startNode(network, out, text => (captureFailure ??= text))
    const exit = await runProgram(invocation, plan, network, start, ignoresHangup).finally(() =>
      network.close(args.number('close-timeout')),
    )
    const drain = network.running?.gateway.drain
    await drain?.awaitMocks()
    const listed = writeList?.(network.running)
    const failures = network.running?.lastFailures ?? []
    for (const failure of failures) out.warn(formatFailure(failure))
    if (failures.length > 0) out.note(FAILURE_HINT)
    const verdict = network.running?.lastVerdict ?? CLEAN_VERDICT
    const hasPassed = showVerdict(out, verdict, rules, isLogged)
    out.report({
      command: args.rest,
      exitCode: exit.shellCode,
      signal: exit.signal,
      ...listed,
      ...withFailures(failures),
      verdict,
    })
    const [failure] = failures
    const loss = drain?.lost ? 'data that the program sent is lost' : captureFailure
    if (exit.status === 0 && (failure !== undefined || loss !== undefined)) {
      out.failed(
        failure === undefined
          ? { code: 'ERR_FAILED', message: loss! }
          : { code: 'ERR_MODULE_FAULT', message: formatFailure(failure) },
      )
      endWith?.(() => process.exit(EXIT_FAILED))
      return EXIT_FAILED
    }
    if (exit.status === 0 && !hasPassed) {
      endWith?.(() => process.exit(EXIT_CHECK_FAILED))
      return EXIT_CHECK_FAILED
    }
    if (exit.status !== 0)
      out.failed({ code: 'ERR_FAILED', message: `the program ended with ${exit.signal ?? exit.shellCode}` })
    endWith?.(() => exitLike(exit))
    return exit.shellCode
  } catch (error) {
    if (!(error instanceof GuestStartError)) throw error
    throw new ExitError(error.exitCode, error.code, error.message, error.hint ? { hint: error.hint } : {})
  }
}

async function runProgram(
  { args, out, host }: Invocation,
  { isNodeFirst, options }: ExecPlan,
  network: OpenNetwork,
  start: () => Promise<GuestNode>,
  ignoresHangup: boolean,
): Promise<GuestExit> {
  if (isNodeFirst) await start()
  const enrol =
    options.through === undefined
      ? null
      : (await import('../../../lab/state/outside-programs.ts')).enrollerAt(options.through)
  const { exited, pid } = network.spawn(args.rest[0]!, args.rest.slice(1), {
    env: host.env,
    stdio: out.json ? ['inherit', 2, 2] : 'inherit',
    foreground: true,
    ignoresHangup,
  })
  const enrolled = enrol?.(pid)
  const early = await Promise.race([exited, new Promise(resolve => setTimeout(resolve, HEAD_START_MS))])
  if (!isNodeFirst && (early === undefined || network.needsNode)) await start()
  const exit = await exited
  if (enrolled?.leave())
    out.note(`putnext: the node ${args.string('node')} has ended, and the program with it`)
  const cause = exit.status === 0 ? null : setIdFailure(args.rest[0]!)
  if (cause !== null) out.warn(cause)
  return exit
}

/** Checks the file at once. @returns the function that shows the list, and adds it to the file */
function listWriter(out: Output, file: string): (running: GuestNode | null) => object {
  const add = openRulesFile(file)
  return running => {
    const list = running?.gateway.names.list
    const [called, refused] = [list?.called() ?? [], list?.refused() ?? []]
    for (const { rule, count } of called) out.note(`${String(count).padStart(6)}  ${rule}`)
    for (const { rule, count } of refused) out.note(`${String(count).padStart(6)}  ${rule}  (refused)`)
    if (list?.omitted) out.warn('the list is incomplete: the program called too many destinations')
    try {
      out.note(`${counted(add(list?.rules() ?? []), 'destination')} added to ${file}`)
    } catch (error) {
      throw writeError(file, error)
    }
    return { called, refused }
  }
}
