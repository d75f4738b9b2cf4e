/** The first run of `putnext node boot`: reads the options of a machine that is no node yet. */

import { readKeyWord } from '../../../distributed/trust/signatures/encoded-key.ts'
import type { Features } from '../../../node/features.ts'
import { isHostMac, parseMac } from '../../../stack/base/address/mac.ts'
import { nicMac, stableMac } from '../../../stack/host/device-mac.ts'
import type { Invocation } from '../../../tools/cli/command.ts'
import { UsageError } from '../../../tools/cli/exit-codes.ts'
import { rootFingerprint } from '../../shared/cli/remote/root-fingerprint.ts'
import { readJoinCode } from '../../trust/cli/ca/join-code.ts'
import { bootServiceUrl } from '../boot-reply.ts'
import type { Enrolment } from '../enrol.ts'
import { bootLink, firstBoot } from '../first-boot.ts'

const TIMEOUT_MS = 120_000

export function enrolMachine(features: Features, invocation: Invocation, directory: string): Promise<void> {
  const { args, out, signal } = invocation
  return firstBoot(features, parseEnrolment(invocation, directory), {
    device: args.string('device'),
    timeoutMs: args.number('timeout') ?? TIMEOUT_MS,
    signal,
    note: text => out.note(text),
  })
}

function parseEnrolment({ args, host }: Invocation, directory: string): Enrolment {
  const [device, boot, root] = [args.string('device'), args.string('boot'), args.string('root')]
  const code = readJoinCode(args, host)
  if (code !== undefined && root === undefined)
    throw new UsageError(
      '--code needs --root: without it, any server could pose as the CA',
      '"putnext ca code NAME" prints both',
    )
  if (boot !== undefined) bootServiceUrl(boot)
  const mac = args.string('mac')?.toLowerCase() ?? nicMac(device) ?? stableMac('', device ?? '', directory)
  const parsed = parseMac(mac)
  if (parsed === null || !isHostMac(parsed))
    throw new UsageError(`${mac} is not the hardware address of one host`, 'write --mac as 02:00:5e:10:00:01')
  const labels = args.strings('label').map(text => {
    const [, key, value] = /^([^=]+)=(.+)$/.exec(text) ?? []
    if (key === undefined)
      throw new UsageError(`--label ${text} is not KEY=VALUE`, 'write it as --label role=web')
    return [key, value!] as const
  })
  return {
    directory,
    mac,
    boot,
    code,
    name: args.string('name'),
    authority: args.string('authority'),
    links: device === undefined ? [] : [bootLink(device, mac)],
    centre: args.strings('centre').flatMap(text => text.split(',')),
    root: root === undefined ? undefined : rootFingerprint(root),
    labels: Object.fromEntries(labels),
    trusted: args.strings('trusted').map(key => readKeyWord(key, '.')),
  }
}
