/** `putnext upgrade pack`. */

import { randomUUID } from 'node:crypto'
import { existsSync, realpathSync, statSync } from 'node:fs'
import { basename, parse, relative } from 'node:path'
import { isStateMachine } from '../../../../distributed/state-machine/definition.ts'
import { mountPackage } from '../../../../distributed/trust/signatures/memory-import.ts'
import { formatKeyId } from '../../../../distributed/trust/signatures/minisign.ts'
import { SIGNATURE_SUFFIX } from '../../../../distributed/trust/signatures/signed-files.ts'
import { controlsOf, importFile, modulesOf } from '../../../../node/modules/module-loader.ts'
import { findModuleFile, mounted } from '../../../../node/modules/module-path.ts'
import { StackError } from '../../../../stack/base/errors.ts'
import { counted, decimalBytesText } from '../../../../stack/base/text/quantities.ts'
import { replaceFiles } from '../../../../stack/host/file/write-file.ts'
import { PACKAGE_ROOT } from '../../../../stack/host/package-path.ts'
import type { CommandRun, Invocation } from '../../../../tools/cli/command.ts'
import { EXIT_CHECK_FAILED, EXIT_DONE, UsageError } from '../../../../tools/cli/exit-codes.ts'
import { tryImport } from '../../../../tools/cli/module/module-check.ts'
import { readSecretKey } from '../../../trust/cli/module/module-keys.ts'
import { checkLoaded, Recording } from '../../../trust/cli/module/module-sign.ts'
import type { PackageManifest } from '../../pack/npm-files.ts'
import { PackedFiles, readManifest } from '../../pack/pack-files.ts'
import { tryPutnext } from '../../pack/try-putnext.ts'
import { makeArchive, type PackageContents, parseContents } from '../../service/package/archive.ts'
import { signArchive } from '../../service/package/release.ts'

/** Adds the files of a folder or of one file. @returns the fields of the package's package.json */
async function collect(invocation: Invocation, packed: PackedFiles): Promise<PackageManifest> {
  const given = invocation.args.required('PATH')
  const checks = !invocation.args.flag('no-check')
  const path = given === 'putnext' ? PACKAGE_ROOT : given
  if (!existsSync(path)) throw new StackError('ERR_NOT_FOUND', `there is no file or folder ${given}`)
  const real = realpathSync(path)
  if (statSync(real).isDirectory()) {
    const manifest = readManifest(real)
    if (manifest['name'] === 'putnext') await packed.addPutnext(real)
    else {
      const entry = findModuleFile(real, '.')!
      if (checks) await tryImport(invocation, entry)
      await packed.addProject(real, relative(real, entry))
    }
    return manifest
  }
  if (!/\.[cm]?[jt]s$/.test(real))
    throw new UsageError(
      `${given} is not JavaScript or TypeScript`,
      'sign a finished archive with "minisign -S"',
    )
  if (invocation.args.string('version') === undefined)
    throw new UsageError('a single file has no version', 'give one, as in --version 1.0.0')
  const recording = new Recording()
  recording.add(real)
  if (checks) {
    await tryImport(invocation, real)
    await importFile(real, '.', recording)
  }
  const entry = await packed.addImported([...recording.files.keys()])
  return { name: parse(path).name, type: 'module', exports: `./${entry}` }
}

/** Loads the packed files as a node does. @returns a null result if a rule for modules is broken */
async function check(
  invocation: Invocation,
  contents: PackageContents,
): Promise<{ result: string | null; isModule: boolean }> {
  const { kind, name, version, files, entry } = contents
  if (invocation.args.flag('no-check')) return { result: 'skipped', isModule: false }
  if (kind === 'putnext') {
    await tryPutnext(contents, invocation.signal)
    return { result: 'starts', isModule: false }
  }
  const { path, prepare } = mountPackage(`${name}@${version}`, randomUUID(), files, entry)
  mounted.set(path, prepare)
  const { exported } = await importFile(path, '.')
  const isModule = modulesOf(exported).length + controlsOf(exported).length > 0
  const isService = typeof ((exported['default'] ?? exported) as { start?: unknown }).start === 'function'
  if (!isModule && !isService && !isStateMachine(exported['default']))
    throw new StackError('ERR_BAD_CONFIG', `${entry} exports neither a service nor a module`, {
      hint: 'see docs/distributed/write-a-service.md, or "putnext module new"',
    })
  return { result: await checkLoaded(invocation, entry, exported, files.get(entry)!), isModule }
}

export const upgradePack: CommandRun = async invocation => {
  const { args, out } = invocation
  const openKey = readSecretKey(invocation)
  const packed = new PackedFiles()
  const manifest = await collect(invocation, packed)
  for (const key of ['name', 'version']) manifest[key] = args.string(key) ?? manifest[key]
  const finish = (): PackageContents => {
    packed.add('package.json', `${JSON.stringify(manifest, null, 2)}\n`)
    return parseContents(
      [...packed.files].map(([path, data]) => ({ header: { name: `package/${path}`, type: 'file' }, data })),
    )
  }
  const { result, isModule } = await check(invocation, finish())
  if (result === null) return EXIT_CHECK_FAILED
  if (isModule) manifest['keywords'] = [...new Set([manifest['keywords'] ?? [], 'putnext-module'].flat())]
  const { kind, name, version, files } = finish()
  const file = args.string('output') ?? `${name.replace('@', '').replace('/', '-')}-${version}.tgz`
  const key = await openKey()
  const claims = { timestamp: `${Math.floor(Date.now() / 1_000)}`, file: basename(file), check: result }
  const { archive, release } = await signArchive(await makeArchive(files), key, claims)
  replaceFiles([
    [file, archive],
    [file + SIGNATURE_SUFFIX, release.signature],
  ])
  const keyId = formatKeyId(key.id)
  out.report(
    { ...release, file, signature: file + SIGNATURE_SUFFIX, files: files.size, keyId, check: result },
    `${file}: ${kind === 'putnext' ? 'Putnext' : `${kind} ${name}`} ${version}, ${counted(files.size, 'file')}, ${decimalBytesText(archive.length)}; signed with the key ${keyId}; check: ${result}`,
  )
  return EXIT_DONE
}
