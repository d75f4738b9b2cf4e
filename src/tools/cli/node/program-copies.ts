/** `putnext copies -- COMMAND`: runs a program under the copy profiler. */

import { writeFileSync } from 'node:fs'
import { parseBytes } from '../../../stack/base/text/quantities.ts'
import { writeError } from '../../../stack/host/file/write-file.ts'
import { GuestStartError } from '../../../stack/host/guest/errors.ts'
import { runInForeground } from '../../../stack/host/guest/foreground.ts'
import { wasHangupIgnored } from '../../../stack/host/guest/inherited.ts'
import { exitLike, type GuestExit } from '../../../stack/host/guest/program.ts'
import { hasSeveralHops } from '../../copies/payload.ts'
import type { CopyProfile } from '../../copies/profile.ts'
import { formatProfile } from '../../copies/profile-text.ts'
import { CopyProfiler } from '../../copies/profiler.ts'
import { gapsInTotal } from '../../copies/unseen.ts'
import type { Invocation } from '../command.ts'
import { EXIT_CHECK_FAILED, ExitError, UsageError } from '../exit-codes.ts'
import type { ErrorDocument } from '../output.ts'
import { isScript, scriptHint } from './script-hint.ts'

export async function programCopies(invocation: Invocation): Promise<number> {
  const { args, out, host } = invocation
  const payloadBytes = readPayload(args.string('bytes'))
  // A wrong path fails before the run, and a failed run leaves no earlier profile behind.
  save(args.string('output'), '')
  const endWith = host.yieldToProgram?.()
  const { exit, profile } = await run(invocation, payloadBytes)

  const document = {
    ...profile,
    isLowerBound: gapsInTotal(profile).length > 0,
    command: args.rest,
    exitCode: exit.shellCode,
    signal: exit.signal,
  }
  out.report(document)
  if (!out.json) out.note(`\n${formatProfile(profile, process.cwd(), out.verbose)}`)
  for (const program of profile.uncounted)
    out.warn(`${program} was not counted: it was started with another environment, or as another user`)
  if (profile.hasOverflowed) out.warn('the program copies in too many places, so some are unattributed')
  save(args.string('output'), `${JSON.stringify(document, null, 2)}\n`)

  const excess = checkLimit(profile, args.number('limit'))
  if (excess !== null) out.error(excess)
  else if (passesOnlyByHops(profile, args.number('limit')))
    out.warn(
      'the limit holds only if different bytes pass each server of the command. ' +
        `If the same bytes do, as with a proxy, add --bytes ${profile.payload!.oneHopBytes}`,
    )
  if (exit.status !== 0) {
    out.failed({ code: 'ERR_FAILED', message: `the program ended with ${exit.signal ?? exit.shellCode}` })
    endWith?.(() => exitLike(exit))
  } else if (excess !== null) {
    out.failed(excess)
    return EXIT_CHECK_FAILED
  }
  return exit.shellCode
}

async function run(
  { args, out, host }: Invocation,
  payloadBytes: number | undefined,
): Promise<{ exit: GuestExit; profile: CopyProfile }> {
  const profiler = new CopyProfiler({ tracedBytes: args.number('shortest') })
  try {
    return await runInForeground(
      args.rest,
      [profiler.folder],
      {
        env: profiler.environment(host.env),
        stdio: out.json ? ['inherit', 2, 2] : 'inherit',
        ignoresHangup: wasHangupIgnored(),
      },
      exit => ({ exit, profile: profiler.read(payloadBytes) }),
    )
  } catch (error) {
    if (!(error instanceof GuestStartError)) throw error
    const hint = isScript(args.rest[0]!) ? scriptHint(args.rest) : error.hint
    throw new ExitError(error.exitCode, error.code, error.message, hint ? { hint } : {})
  } finally {
    profiler.close()
  }
}

export function readPayload(text: string | undefined): number | undefined {
  if (text === undefined) return undefined
  const bytes = parseBytes(text)
  if (bytes > 0) return bytes
  throw new UsageError(`--bytes: "${text}" is not a size such as 100MB, 64MiB or 1000000`)
}

export function save(file: string | undefined, text: string): void {
  if (file === undefined) return
  try {
    writeFileSync(file, text)
  } catch (error) {
    throw writeError(file, error)
  }
}

/** The profiler cannot tell a chain of servers from independent ones, so this is no failure. */
const passesOnlyByHops = ({ payload, copiedBytes }: CopyProfile, limit = Number.POSITIVE_INFINITY): boolean =>
  payload !== null && hasSeveralHops(payload) && copiedBytes / payload.oneHopBytes > limit

/** A count that may be too low does not pass. */
function checkLimit(profile: CopyProfile, limit: number | undefined): ErrorDocument | null {
  const { perByte, uncounted } = profile
  if (limit === undefined) return null
  const failure = (message: string, hint: string): ErrorDocument => ({
    code: 'ERR_CHECK_FAILED',
    message,
    hint,
  })
  if (perByte === null)
    return failure(
      'the limit cannot be checked: no socket carried data',
      'give the size of the payload with --bytes',
    )
  if (uncounted.length > 0)
    return failure(
      `the limit cannot be checked: ${uncounted[0]} was not counted`,
      'start it as the same user, with env: { ...process.env }',
    )
  if (perByte > limit)
    return failure(
      `${perByte.toFixed(3)} copies per byte are above the limit of ${limit}`,
      'the report lists their places',
    )
  const gaps = gapsInTotal(profile)
  if (gaps.length === 0) return null
  return failure(
    `the limit cannot be checked: the count leaves out ${gaps.join(', and ')}`,
    'the end of the report says where; to check only the counted copies, read perByte from the JSON of -o',
  )
}
