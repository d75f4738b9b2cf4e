/** `putnext ca init`. */

import { existsSync } from 'node:fs'
import {
  holderFiles,
  writeAuthority,
  writeKeyHolder,
} from '../../../../distributed/trust/certificates/authority-files.ts'
import { readKeyHolder } from '../../../../distributed/trust/certificates/files.ts'
import { makeAuthority, makeRoot } from '../../../../distributed/trust/certificates/issue.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { HostRandom } from '../../../../stack/base/host-random.ts'
import { timeText } from '../../../../stack/base/text/quantities.ts'
import { tableText } from '../../../../stack/base/text/table.ts'
import type { CommandRun } from '../../../../tools/cli/command.ts'
import { UsageError } from '../../../../tools/cli/exit-codes.ts'

/** A common name has at most 64 characters, and the authority's adds a word and a date. */
const NAME = /^[^\p{C}]{1,40}$/u

export const caInit: CommandRun = async ({ args, out }) => {
  const directory = args.optional('DIRECTORY') ?? 'ca'
  const given = args.string('name')
  if (given !== undefined && !NAME.test(given)) throw new UsageError('--name must have 1 to 40 characters')
  const defaults = holderFiles(directory, 'root')
  const rootFiles = { ...defaults, key: args.string('root-key') ?? defaults.key }
  const files = holderFiles(directory, 'authority')
  const isRenewal = args.flag('renew')
  const taken = [rootFiles, files].flatMap(one => [one.certificate, one.key]).find(existsSync)
  if (taken !== undefined && !isRenewal)
    throw new StackError('ERR_ALREADY', `${taken} exists, and certificates may depend on it`, {
      hint: 'choose another directory; --renew makes a new CA under the same root',
    })
  if (isRenewal && !existsSync(rootFiles.key))
    throw new StackError('ERR_NOT_FOUND', `the root's key is not at ${rootFiles.key}`, {
      hint: 'give its path with --root-key FILE',
    })
  const options = { nowMs: Date.now(), random: new HostRandom() }
  const root = isRenewal
    ? readKeyHolder(rootFiles.certificate, rootFiles.key)
    : makeRoot(`${given ?? 'Putnext'} root`, options)
  const { fingerprint, subject } = root.chain[0]!
  const name = given ?? subject.commonName?.replace(/ root$/, '').slice(0, 40) ?? 'Putnext'
  const suffix = isRenewal ? ` ${timeText(options.nowMs).slice(0, 10)}` : ''
  const authority = makeAuthority(root, `${name} authority${suffix}`, {
    ...options,
    lifetimeMs: args.number('lifetime'),
  })
  if (!isRenewal) writeKeyHolder(rootFiles, root)
  writeAuthority(directory, { roots: root.chain, authority })
  const { untilMs } = authority.chain[0]!
  const rows = [
    [rootFiles.certificate, 'the root: give it to every node and client'],
    [rootFiles.key, 'its key: move it off this machine; only "ca init --renew" needs it'],
    [files.certificate, `the CA, until ${timeText(untilMs)}`],
    [files.key, 'its key, which signs certificates: keep it secret'],
  ]
  out.report(
    { directory, fingerprint, root: rootFiles, authority: { ...files, untilMs } },
    `${tableText(rows, out.columns, { hasHead: false })}\n\nfingerprint of the root: ${fingerprint}`,
  )
}
