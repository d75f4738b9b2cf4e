/** The "newc" format of cpio, which Linux unpacks as its initial file system. See the kernel's buffer-format.rst. */
import { readFileSync } from 'node:fs'
import { posix } from 'node:path'

export type ImageEntry =
  /** A copy of a file of this machine. */
  { readonly from: string } | { readonly text: string } | { readonly link: string } | 'directory'

/** The entries of an image, by their absolute paths there. */
export type ImageFiles = Map<string, ImageEntry>

const DIRECTORY = 0o040755
const FILE = 0o100755
const LINK = 0o120777

const padding = (bytes: number): Buffer => Buffer.alloc(-bytes & 3)

/** Owner and time are 0, so that the same files give the same archive. */
function record(inode: number, name: string, mode: number, data: Buffer = Buffer.alloc(0)): Buffer[] {
  const fields = [inode, mode, 0, 0, 1, 0, data.length, 0, 0, 0, 0, Buffer.byteLength(name) + 1, 0]
  const head = Buffer.from(`070701${fields.map(one => one.toString(16).padStart(8, '0')).join('')}${name}\0`)
  return [head, padding(head.length), data, padding(data.length)]
}

function contentOf(entry: ImageEntry): [mode: number, data?: Buffer] {
  if (entry === 'directory') return [DIRECTORY]
  if ('link' in entry) return [LINK, Buffer.from(entry.link)]
  return [FILE, 'text' in entry ? Buffer.from(entry.text) : readFileSync(entry.from)]
}

/** Yields the archive, one entry at a time. Directories need not be listed. */
export function* writeCpio(
  files: ImageFiles,
  onEntry: (done: number, all: number) => void,
): Generator<Buffer> {
  const all = new Map(files)
  for (const path of files.keys())
    for (let parent = posix.dirname(path); parent !== '/'; parent = posix.dirname(parent))
      all.set(parent, 'directory')
  // In this order each directory precedes its content.
  for (const [i, path] of [...all.keys()].sort().entries()) {
    onEntry(i, all.size)
    yield Buffer.concat(record(i + 1, path.slice(1), ...contentOf(all.get(path)!)))
  }
  yield Buffer.concat(record(0, 'TRAILER!!!', 0))
}
