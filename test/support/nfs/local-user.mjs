// Makes calls on the local file system as other users, by Node's own means. Takes one message for each, and answers it.
import fs from 'node:fs'

const { O_CREAT, O_EXCL, O_RDONLY, O_WRONLY } = fs.constants

/** @template T @param {string} path @param {number} flags @param {(fd: number) => T} act @param {number} [mode] */
function opened(path, flags, act, mode) {
  const fd = fs.openSync(path, flags, mode)
  try {
    return act(fd)
  } finally {
    fs.closeSync(fd)
  }
}

/** @type {Record<string, (path: string, other: string, a: number, b: number) => unknown>} */
const CALLS = {
  create: (path, _, mode) => opened(path, O_CREAT | O_EXCL | O_WRONLY, () => {}, mode),
  mkdir: (path, _, mode) => void fs.mkdirSync(path, mode),
  symlink: path => fs.symlinkSync('target', path),
  link: (path, other) => fs.linkSync(path, other),
  rename: (path, other) => fs.renameSync(path, other),
  unlink: path => fs.unlinkSync(path),
  rmdir: path => fs.rmdirSync(path),
  write: (path, _, offset) => opened(path, O_WRONLY, fd => fs.writeSync(fd, 'text', offset)),
  truncate: (path, _, size) => opened(path, O_WRONLY, fd => fs.ftruncateSync(fd, size)),
  read: path => opened(path, O_RDONLY, fd => fs.readFileSync(fd, 'latin1')),
  list: path => fs.readdirSync(path).sort().join(),
  chmod: (path, _, mode) => fs.chmodSync(path, mode),
  chown: (path, _, uid, gid) => fs.lchownSync(path, uid, gid),
  times: (path, _, accessed, modified) => fs.lutimesSync(path, accessed, modified),
}

process.chdir(/** @type {string} */ (process.argv[2]))
process.umask(0)
process.on('message', (/** @type {any} */ { call, uid, gids, path, other, a, b }) => {
  let result
  process.setgroups?.(gids)
  process.setegid?.(uid)
  process.seteuid?.(uid)
  try {
    result = String(CALLS[call]?.(path, other, a, b) ?? 'done')
  } catch (error) {
    result = /** @type {NodeJS.ErrnoException} */ (error).code
  }
  process.seteuid?.(0)
  process.send?.(result)
})
