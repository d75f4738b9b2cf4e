// Preloaded on the machine "macos" of ./enter. Reports that platform, and imitates its flag O_EXLOCK with flock(1).
const { spawnSync } = require('node:child_process')
const files = require('node:fs/promises')

const O_EXLOCK = 0x20
const { open } = files

Object.defineProperty(process, 'platform', { value: 'darwin' })
files.open = async (path, flags, mode) => {
  const file = await open(path, flags, mode)
  if (typeof flags !== 'number' || (flags & O_EXLOCK) === 0) return file
  if (spawnSync('flock', ['-n', '3'], { stdio: ['ignore', 'ignore', 'ignore', file.fd] }).status === 0)
    return file
  await file.close()
  throw Object.assign(new Error(`${path} is locked`), { code: 'EAGAIN' })
}
require('node:module').syncBuiltinESMExports()
