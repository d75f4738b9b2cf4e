/** Finds a Linux kernel and chooses the modules that a machine needs to reach its network and its disk. */
import { spawnSync } from 'node:child_process'
import {
  existsSync,
  mkdirSync,
  mkdtempDisposableSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, dirname, join, resolve } from 'node:path'
import { StackError } from '../../../stack/base/errors.ts'
import { findProgram } from '../../../stack/host/privilege.ts'
import type { ImageFiles } from './cpio.ts'

export interface LinuxKernel {
  readonly file: string
  /** As `uname -r` prints it. */
  readonly release: string
  /** The folder of its modules. */
  readonly modules: string
}

const PREFIX = 'vmlinuz-'
const ARCHITECTURE = process.arch === 'x64' ? 'amd64' : process.arch
const KERNEL_HINT =
  `"apt-get install linux-image-${ARCHITECTURE}" installs one. To leave this machine's boot alone, get the package ` +
  'that it depends on with "apt-get download", unpack it with "dpkg-deb -x FILE.deb ROOT", and give --kernel ROOT'

/** Folders of wired network cards, the buses that they sit on, and disk controllers. */
const FOLDERS = /\/drivers\/(net\/(ethernet|phy|mdio|usb|vmxnet3|hyperv)|virtio|usb\/host|ata)\//
/** Further modules by name. ext4 asks the kernel for its checksum, so no dependency names that. */
const NAMES =
  `virtio_net xen_netfront tun af_packet virtio_blk virtio_scsi xen_blkfront hv_storvsc vmw_pvscsi nvme
  sd_mod usb_storage ext4 crc32c_generic`.split(/\s+/)

const moduleName = (path: string): string =>
  basename(path)
    .replace(/\.ko(\.\w+)?$/, '')
    .replaceAll('-', '_')

/** @param path - a file `ROOT/boot/vmlinuz-RELEASE`, or a ROOT, of whose kernels the newest is taken */
export function findKernel(path: string): LinuxKernel {
  const isFile = statSync(path, { throwIfNoEntry: false })?.isFile() === true
  const boot = resolve(isFile ? dirname(path) : join(path, 'boot'))
  const name = (isFile ? [basename(path)] : existsSync(boot) ? readdirSync(boot) : [])
    .filter(one => one.startsWith(PREFIX))
    .sort((a, b) => a.localeCompare(b, 'en', { numeric: true }))
    .at(-1)
  if (name === undefined) {
    const message = isFile ? `${path} is not named ${PREFIX}RELEASE` : `there is no kernel in ${boot}`
    throw new StackError('ERR_NOT_FOUND', message, { hint: KERNEL_HINT })
  }
  const release = name.slice(PREFIX.length)
  const paths = ['lib', 'usr/lib'].map(lib => join(boot, '..', lib, 'modules', release))
  const modules = paths.find(existsSync)
  if (modules === undefined)
    throw new StackError('ERR_NOT_FOUND', `the modules of ${name} are not in ${paths[0]}`, {
      hint: KERNEL_HINT,
    })
  const built = /-(amd64|arm64)$/.exec(release)?.[1] ?? ARCHITECTURE
  if (built !== ARCHITECTURE)
    throw new StackError(
      'ERR_BAD_ARGUMENT',
      `${name} is for ${built}, and this Node is for ${ARCHITECTURE}`,
      {
        hint: `make the image on a machine with ${built}`,
      },
    )
  return { file: join(boot, name), release, modules }
}

/** The texts of modules.dep and modules.alias. */
type ModuleIndex = readonly [dependencies: string, aliases: string]

const readIndex = (folder: string): ModuleIndex => [
  readFileSync(join(folder, 'modules.dep'), 'utf8'),
  readFileSync(join(folder, 'modules.alias'), 'utf8'),
]

/** A package that is only unpacked has no index yet. It is made elsewhere, so that the kernel's folder may be read-only. */
function loadModuleIndex({ modules, release }: LinuxKernel): ModuleIndex {
  if (existsSync(join(modules, 'modules.dep'))) return readIndex(modules)
  const depmod = findProgram(['depmod'], `${process.env['PATH']}:/usr/sbin:/sbin`)
  if (depmod === null)
    throw new StackError('ERR_NOT_FOUND', 'an unpacked kernel needs depmod, which is not installed', {
      hint: 'apt-get install kmod',
    })
  using base = mkdtempDisposableSync(join(tmpdir(), 'putnext-modules-'))
  const folder = join(base.path, 'lib/modules', release)
  mkdirSync(folder, { recursive: true })
  for (const name of readdirSync(modules)) symlinkSync(join(modules, name), join(folder, name))
  const { status, stderr } = spawnSync(depmod, ['-b', base.path, release], { encoding: 'utf8' })
  if (status !== 0) throw new StackError('ERR_BAD_ARGUMENT', `depmod refuses ${modules}: ${stderr.trim()}`)
  return readIndex(folder)
}

/**
 * Adds modules with those that they depend on, and an index of them for modprobe.
 * @param more - names of further modules
 * @returns their number
 */
export function addModules(files: ImageFiles, kernel: LinuxKernel, more: readonly string[]): number {
  const [dependencies, aliases] = loadModuleIndex(kernel)
  const lines = dependencies.split('\n').flatMap(line => {
    const paths = line.match(/[^\s:]+/g)
    return paths === null ? [] : [{ line, paths, path: paths[0], name: moduleName(paths[0]) }]
  })
  const unknown = more.find(wanted => !lines.some(({ name }) => name === moduleName(wanted)))
  if (unknown !== undefined)
    throw new StackError('ERR_NOT_FOUND', `the kernel ${kernel.release} has no module ${unknown}`, {
      hint: '"lspci -k" on a machine of that type names its drivers; one that is built in needs no --module',
    })
  const wanted = new Set([...NAMES, ...more.map(moduleName)])
  const needed = new Set(
    lines.filter(({ name, path }) => wanted.has(name) || FOLDERS.test(path)).flatMap(({ paths }) => paths),
  )
  const selected = lines.filter(({ path }) => needed.has(path))
  const names = new Set(selected.map(({ name }) => name))
  const folder = `/lib/modules/${kernel.release}`
  for (const { path } of selected) files.set(join(folder, path), { from: join(kernel.modules, path) })
  const text = (all: readonly string[]) => ({ text: all.map(line => `${line}\n`).join('') })
  files.set(`${folder}/modules.dep`, text(selected.map(({ line }) => line)))
  files.set(
    `${folder}/modules.alias`,
    text(aliases.split('\n').filter(line => names.has(line.split(' ')[2]!))),
  )
  files.set('/etc/modules', text(more))
  return selected.length
}
