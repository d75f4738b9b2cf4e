/**
 * A kernel host's own /run: a folder of the lab, made when the host's first program starts. These paths stay visible,
 * read-only: the state folder, /run/netns, the target of /etc/resolv.conf, and folders in PATH.
 */
import {
  chmodSync,
  chownSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readlinkSync,
  realpathSync,
  symlinkSync,
} from 'node:fs'
import { delimiter, dirname, join, resolve } from 'node:path'
import { NETNS_DIRECTORY } from '../../../stack/host/namespace.ts'
import type { LabDirectory } from '../../state/lab-directory.ts'

const RESOLV = '/etc/resolv.conf'

/** Daemons expect the folders that their packages made at boot, such as /run/sshd, so these are there, empty. */
export function makePrivateRunDir(directory: LabDirectory, node: string): string {
  const own = directory.hostFile(node, 'run')
  if (mkdirSync(own, { recursive: true }) === undefined) return own
  chmodSync(own, 0o755)
  for (const name of readdirSync('/run')) {
    const [from, to] = [join('/run', name), join(own, name)]
    try {
      const found = lstatSync(from)
      // /run/shm would lead to the machine's shared memory, which links of the lab use.
      if (found.isSymbolicLink() && name !== 'shm') symlinkSync(readlinkSync(from), to)
      if (!found.isDirectory()) continue
      mkdirSync(to)
      chmodSync(to, found.mode)
      chownSync(to, found.uid, found.gid)
    } catch {
      // The entry is gone, or a user namespace lacks its owner.
    }
  }
  return own
}

/** The paths in the machine's /run that a host still needs: for `putnext`, for names, and to find programs. */
export function sharedInRun(directory: LabDirectory): string[] {
  const isLink = lstatSync(RESOLV, { throwIfNoEntry: false })?.isSymbolicLink()
  const paths = [
    dirname(directory.path),
    NETNS_DIRECTORY,
    ...(isLink ? [resolve('/etc', readlinkSync(RESOLV))] : []),
    ...(process.env['PATH'] ?? '').split(delimiter),
  ].flatMap(path => (existsSync(path) ? [path, realpathSync(path)] : []))
  return [...new Set(paths)].filter(path => path.startsWith('/run/'))
}
