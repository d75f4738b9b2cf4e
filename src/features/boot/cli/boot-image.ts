/** `putnext boot image`: a kernel and an initial file system with which a bare machine becomes a node. */

import { accessSync, constants, existsSync, mkdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import { createGzip } from 'node:zlib'
import { StackError } from '../../../stack/base/errors.ts'
import { decimalBytesText } from '../../../stack/base/text/quantities.ts'
import { replaceFiles, writeError } from '../../../stack/host/file/write-file.ts'
import type { CommandRun } from '../../../tools/cli/command.ts'
import { type ImageFiles, writeCpio } from '../image/cpio.ts'
import { addModules, findKernel } from '../image/kernel-files.ts'
import { addPrograms } from '../image/program-files.ts'
import { INITRD_FILE, IPXE_FILES, KERNEL_FILE } from '../service/contract.ts'

/** The folder of Debian's package `ipxe`. */
const IPXE_FOLDER = '/usr/lib/ipxe'

export const bootImage: CommandRun = async ({ args, out, host, signal }) => {
  const directory = args.required('DIRECTORY')
  const kernel = findKernel(args.string('kernel') ?? '/')
  try {
    accessSync(kernel.file, constants.R_OK)
  } catch (cause) {
    throw new StackError('ERR_PERMISSION', `${kernel.file} cannot be read`, { cause, hint: 'run as root' })
  }
  const files: ImageFiles = new Map()
  addPrograms(files, host.env['PATH'])
  out.progress(`choosing the modules of Linux ${kernel.release}`, true)
  const modules = addModules(files, kernel, args.strings('module'))
  const loaders = Object.values(IPXE_FILES).filter(name => existsSync(join(IPXE_FOLDER, name)))
  const names = [KERNEL_FILE, INITRD_FILE, ...loaders]
  try {
    mkdirSync(directory, { recursive: true })
    const archive = writeCpio(files, (done, all) => {
      if (done % 100 === 0) out.progress(`packing: ${done} of ${all} files`, done === 0)
    })
    const initrd = await pipeline(archive, createGzip({ level: 1, chunkSize: 1 << 20 }), buffer, { signal })
    replaceFiles([
      [join(directory, KERNEL_FILE), readFileSync(kernel.file)],
      [join(directory, INITRD_FILE), initrd],
      ...loaders.map(name => [join(directory, name), readFileSync(join(IPXE_FOLDER, name))] as const),
    ])
  } catch (error) {
    signal.throwIfAborted()
    if (error instanceof StackError) throw error
    const { path, message } = error as NodeJS.ErrnoException
    if (path === undefined || path.startsWith(join(directory))) throw writeError(directory, error)
    throw new StackError('ERR_NOT_FOUND', `the image cannot be made: ${message}`, { cause: error })
  } finally {
    out.progressDone()
  }
  const bytes = Object.fromEntries(names.map(name => [name, statSync(join(directory, name)).size]))
  const contents: Record<string, string> = {
    [KERNEL_FILE]: `Linux ${kernel.release}`,
    [INITRD_FILE]: `Node ${process.versions.node}, Putnext, ${modules} modules`,
  }
  out.report(
    { directory, release: kernel.release, modules, bytes },
    names
      .map(name => `${join(directory, name)}: ${contents[name] ?? 'iPXE'}, ${decimalBytesText(bytes[name]!)}`)
      .join('\n'),
  )
  if (loaders.length === 0)
    out.note(
      'Only machines that have iPXE can boot it. For plain PXE firmware, run this again after: apt-get install ipxe',
    )
}
