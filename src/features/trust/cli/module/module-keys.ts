/** `putnext module keygen`, and the keys that `module sign` and `module verify` use. */

import { existsSync, mkdirSync } from 'node:fs'
import { homedir } from 'node:os'
import { dirname, join } from 'node:path'
import {
  formatKeyId,
  formatPublicKey,
  publicKeyWord,
  type SigningKey,
} from '../../../../distributed/trust/signatures/minisign.ts'
import {
  formatSecretKey,
  newSigningKey,
  parseSecretKey,
} from '../../../../distributed/trust/signatures/secret-key.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { readTextFile } from '../../../../stack/host/file/text-file.ts'
import { replaceFiles } from '../../../../stack/host/file/write-file.ts'
import type { CommandRun, Invocation } from '../../../../tools/cli/command.ts'
import { readNewPassword, readPassword } from '../users/password.ts'

/** The place where minisign looks for a secret key. */
export function defaultKeyPath({ host: { env } }: Invocation): string {
  const folder = env['MINISIGN_CONFIG_DIR'] ?? join(env['HOME'] ?? homedir(), '.minisign')
  return join(folder, 'minisign.key')
}

const keyPath = (invocation: Invocation): string =>
  invocation.args.string('key') ?? defaultKeyPath(invocation)

export const publicPathOf = (secretPath: string): string => `${secretPath.replace(/\.key$/, '')}.pub`

export const moduleKeygen: CommandRun = async invocation => {
  const { args, out } = invocation
  const secretFile = keyPath(invocation)
  const publicFile = publicPathOf(secretFile)
  const existing = [secretFile, publicFile].find(path => existsSync(path))
  if (existing !== undefined && !args.flag('force'))
    throw new StackError('ERR_ALREADY', `${existing} exists already`, {
      hint: 'name another file with --key; --force replaces the key for ever',
    })
  const key = newSigningKey()
  const secret = formatSecretKey(
    key,
    args.flag('no-password') ? null : await readNewPassword(invocation, secretFile),
  )
  mkdirSync(dirname(secretFile), { recursive: true, mode: 0o700 })
  replaceFiles([
    [secretFile, secret, 0o600],
    [publicFile, formatPublicKey(key)],
  ])
  const publicKey = publicKeyWord(key)
  out.report(
    { keyId: formatKeyId(key.id), publicKey, secretFile, publicFile },
    `secret key: ${secretFile}\npublic key: ${publicFile}\nfor node and lab files: modules: { trusted: [${publicKey}] }`,
  )
}

/** Reads the secret key at once. @returns a function that opens it, and asks for its password if it has one */
export function readSecretKey(invocation: Invocation): () => Promise<SigningKey> {
  const path = keyPath(invocation)
  if (!existsSync(path))
    throw new StackError('ERR_NOT_FOUND', `there is no secret key ${path}`, {
      hint: 'make one with "putnext module keygen", or name yours with --key',
    })
  const { hasPassword, open } = parseSecretKey(readTextFile(path), path)
  return async () => open(hasPassword ? await readPassword(invocation, `Password of ${path}: `) : '')
}
