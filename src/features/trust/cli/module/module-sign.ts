/** `putnext module sign` and `putnext module verify`. */

import { randomUUID } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, realpathSync, rmSync, statSync } from 'node:fs'
import { basename, dirname, join, relative } from 'node:path'
import { CLAIMS_FORMAT, formatClaims, isVersion } from '../../../../distributed/trust/signatures/claims.ts'
import { prepareImport } from '../../../../distributed/trust/signatures/memory-import.ts'
import {
  formatKeyId,
  makeSignature,
  makeSignedChecksums,
} from '../../../../distributed/trust/signatures/minisign.ts'
import { locateBeside } from '../../../../distributed/trust/signatures/signed-code.ts'
import {
  CHECKSUMS_SUFFIX,
  formatFileList,
  LIST_SUFFIX,
  readPublicKey,
  readSignedFiles,
  SIGNATURE_SUFFIX,
  SIGNED_BYTES_MAX,
  SIGNED_FILES_MAX,
  sha256,
} from '../../../../distributed/trust/signatures/signed-files.ts'
import type { CodeSource, SignedClaims } from '../../../../node/base/code-source.ts'
import { importFile } from '../../../../node/modules/module-loader.ts'
import { findModuleFile } from '../../../../node/modules/module-path.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { counted } from '../../../../stack/base/text/quantities.ts'
import { readTextFile } from '../../../../stack/host/file/text-file.ts'
import { replaceFile } from '../../../../stack/host/file/write-file.ts'
import type { CommandRun, Invocation } from '../../../../tools/cli/command.ts'
import { EXIT_CHECK_FAILED, EXIT_DONE, UsageError } from '../../../../tools/cli/exit-codes.ts'
import { passedText } from '../../../../tools/cli/module/check-report.ts'
import { checkExports, hasRules, seededChecks, tryImport } from '../../../../tools/cli/module/module-check.ts'
import { inLine } from '../../../shared/cli/remote/node-store.ts'
import { defaultKeyPath, publicPathOf, readSecretKey } from './module-keys.ts'

const NAME = /^[^\p{Cc}]{1,214}$/u

/** Reads each file once, so that the check runs on the same bytes that are signed. */
export class Recording implements CodeSource {
  readonly files = new Map<string, Uint8Array>()
  private bytes = 0

  readonly bytesOf = (path: string): Uint8Array => {
    if (this.files.has(path)) return this.files.get(path)!
    if (!NAME.test(basename(path)) || path.includes('\n'))
      throw new UsageError(`${inLine(path)} has a control character in its name`)
    this.bytes += statSync(path).size
    if (this.bytes > SIGNED_BYTES_MAX || this.files.size >= SIGNED_FILES_MAX)
      throw new StackError(
        'ERR_MSG_TOO_LONG',
        `a signature covers at most 256 MiB in ${SIGNED_FILES_MAX} files`,
      )
    const bytes = readFileSync(path)
    this.files.set(path, bytes)
    return bytes
  }

  readonly prepare: CodeSource['prepare'] = async path =>
    prepareImport(realpathSync(path), randomUUID(), { bytesOf: this.bytesOf })

  /** Adds a file, or the files below a folder without signatures, keys and hidden files. */
  add(path: string): void {
    const stat = statSync(path, { throwIfNoEntry: false })
    if (stat?.isFile() === true) return void this.bytesOf(realpathSync(path))
    if (stat?.isDirectory() !== true)
      throw new StackError('ERR_NOT_FOUND', `there is no file or folder ${path}`)
    for (const entry of readdirSync(path, { withFileTypes: true }))
      if (!entry.isSymbolicLink() && !/^\.|\.(?:minisig|sig|sha256|key|versions\.json)$/.test(entry.name))
        this.add(join(path, entry.name))
  }
}

function fileOf({ args }: Invocation): string {
  const given = args.required('FILE')
  // A bare word names an installed package first, and then a folder, such as that of "module new".
  const path = findModuleFile(given, '.') ?? findModuleFile(`${given}/`, '.')
  if (path !== null) return path
  const label = existsSync(given)
    ? `the folder ${given} has no package.json`
    : `there is no file or installed package ${given}`
  throw new StackError('ERR_NOT_FOUND', label, { hint: "name the module's file, as in hop/hop.mjs" })
}

/** The name and version from the options, or else from the nearest package.json. */
function releaseOf({ args }: Invocation, path: string): Pick<SignedClaims, 'name' | 'version'> {
  let folder = dirname(path)
  while (!existsSync(join(folder, 'package.json')) && folder !== dirname(folder)) folder = dirname(folder)
  const file = join(folder, 'package.json')
  const text = existsSync(file) ? readTextFile(file) : '{}'
  let manifest: { name?: unknown; version?: unknown } = {}
  try {
    manifest = JSON.parse(text) ?? {}
  } catch {
    // The file belongs to no package.
  }
  const inPackage =
    typeof manifest.name === 'string' ? `${manifest.name}/${relative(folder, path)}` : basename(path)
  const name = args.string('name') ?? inPackage
  const version =
    args.string('version') ?? (typeof manifest.version === 'string' ? manifest.version : undefined)
  if (!NAME.test(name))
    throw new UsageError('a name has 1 to 214 characters, without tabs or line ends', 'give one with --name')
  if (version !== undefined && !isVersion(version))
    throw new UsageError(`"${inLine(version)}" is not a version`, 'write --version 3, 1.2.0 or 1.2.0-rc.1')
  return version === undefined ? { name } : { name, version }
}

/** @returns the result for the trusted comment; null if a rule is broken */
async function check(invocation: Invocation, path: string, recording: Recording): Promise<string | null> {
  if (invocation.args.flag('no-check')) return 'skipped'
  const bytes = recording.bytesOf(realpathSync(path))
  const start = Buffer.from(bytes.subarray(0, 2)).toString()
  // Importing a program would run it.
  if (!/\.[cm]?[jt]s$/.test(path) || start === '#!') return 'none, a program'
  await tryImport(invocation, path)
  return checkLoaded(invocation, path, (await importFile(path, '.', recording)).exported, bytes)
}

/** Checks the modules and state machines among a file's exports. @returns as {@link check} */
export async function checkLoaded(
  invocation: Invocation,
  path: string,
  exported: Readonly<Record<string, unknown>>,
  source: Uint8Array,
): Promise<string | null> {
  const results = hasRules(exported) ? checkExports(invocation, exported, Buffer.from(source).toString()) : []
  const features = await invocation.host.features()
  for (const seeded of await seededChecks(features, exported))
    results.push(...(await seeded(invocation, path)))
  if (results.length === 0) return 'loads'
  const broken = results.filter(({ ok }) => !ok).length
  if (broken === 0) return passedText(results)
  invocation.out.report(
    { file: path, results, broken },
    `${broken} of ${results.length} rules broken: not signed`,
  )
  return null
}

const formatSummary = ({ name, version, check }: SignedClaims, extraFileCount: number): string =>
  [
    ...(name === undefined ? [] : [version === undefined ? name : `${name} ${version}`]),
    ...(extraFileCount === 0 ? [] : [`with ${counted(extraFileCount, 'more file')}`]),
    ...(check === undefined ? [] : [`check: ${check}`]),
  ]
    .map(part => `; ${inLine(part)}`)
    .join('')

export const moduleSign: CommandRun = async invocation => {
  const { args, out } = invocation
  const path = fileOf(invocation)
  const real = realpathSync(path)
  const release = releaseOf(invocation, path)
  const openKey = readSecretKey(invocation)
  const recording = new Recording()
  for (const one of [path, ...args.strings('with')]) recording.add(one)
  const result = await check(invocation, path, recording)
  if (result === null) return EXIT_CHECK_FAILED
  const key = await openKey()
  const content = recording.bytesOf(real)
  const extraFiles = [...recording.files.keys()].filter(one => one !== real).sort()
  const listed = extraFiles.map(one => [relative(dirname(real), one), recording.bytesOf(one)] as const)
  const list = formatFileList(listed)
  const claims: SignedClaims = {
    timestamp: `${Math.floor(Date.now() / 1_000)}`,
    file: basename(path),
    size: `${content.length}`,
    ...release,
    putnext: CLAIMS_FORMAT,
    check: result,
    ...(list === '' ? {} : { files: sha256(list) }),
  }
  if (list !== '') replaceFile(path + LIST_SUFFIX, list)
  else if (readIfExists(path + SIGNATURE_SUFFIX).includes('\tfiles:'))
    rmSync(path + LIST_SUFFIX, { force: true })
  replaceFile(
    path + SIGNATURE_SUFFIX,
    makeSignature(content, key, formatClaims(claims), !args.flag('legacy')),
  )
  replaceFile(path + CHECKSUMS_SUFFIX, makeSignedChecksums([[basename(path), content], ...listed], key))
  const keyId = formatKeyId(key.id)
  out.report(
    { file: path, signature: path + SIGNATURE_SUFFIX, keyId, claims, files: extraFiles },
    `${relative('.', path)}${SIGNATURE_SUFFIX}: signed with the key ${keyId}${formatSummary(claims, extraFiles.length)}`,
  )
  return EXIT_DONE
}

const readIfExists = (path: string): string => (existsSync(path) ? readFileSync(path, 'utf8') : '')

export const moduleVerify: CommandRun = async invocation => {
  const { args, out } = invocation
  const path = fileOf(invocation)
  const given = args.strings('trusted')
  const own = publicPathOf(defaultKeyPath(invocation))
  if (given.length === 0 && !existsSync(own))
    throw new UsageError('no key is trusted', "give the signer's public key or its file: --trusted KEY")
  const keys = (given.length === 0 ? [own] : given).map(key => readPublicKey(key, '.'))
  const shown = relative('.', path)
  const { keyId, comment, claims, contents } = await readSignedFiles(shown, locateBeside(path), keys)
  out.detail(`trusted comment: ${inLine(comment)}`)
  out.report(
    { file: path, keyId, comment, claims, files: [...contents.keys()].slice(1) },
    `${shown}: signed with the key ${keyId}${formatSummary(claims, contents.size - 1)}`,
  )
}
