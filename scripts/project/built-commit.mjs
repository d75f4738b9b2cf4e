// Builds an earlier commit beside the checkout, for the scripts that compare the two.

import { spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

const root = fileURLToPath(new URL('../../', import.meta.url))
const STEP_MS = 600_000

/** @param {string} program @param {string[]} args */
const works = (program, ...args) =>
  spawnSync(program, args, { cwd: root, stdio: ['ignore', 2, 2], timeout: STEP_MS }).status === 0

/** @param {string} commit its hash @returns {string} where it is built, from the root of the checkout */
export const folderOfCommit = commit => `build/releases/${commit.slice(0, 8)}`

/**
 * @param {string} commit its whole hash
 * @returns {string} the folder, which is kept for the next time
 */
export function buildCommit(commit) {
  const folder = root + folderOfCommit(commit)
  if (!existsSync(folder)) {
    // A shallow clone lacks the commit.
    if (!works('git', 'cat-file', '-e', commit) && !works('git', 'fetch', 'origin', commit))
      throw new Error(`this clone lacks commit ${commit}: run "git fetch --unshallow"`)
    const place = `${folder}.new`
    rmSync(place, { recursive: true, force: true })
    mkdirSync(place, { recursive: true })
    if (!works('bash', '-o', 'pipefail', '-c', 'git archive "$0" | tar -x -C "$1"', commit, place))
      throw new Error(`commit ${commit} cannot be unpacked into ${place}`)
    renameSync(place, folder)
  }
  if (!works(`${folder}/scripts/setup`))
    throw new Error(`commit ${commit} does not build: remove ${folder} and try again`)
  return folder
}
