// A folder's doors.txt lists its public files, which other folders may import, one path on each line. `#` begins a comment line.
// All other files of the folder may be changed without a look outside. Tests may import any file.
// src/doors.txt is the core's list: it has the files that the distributed layer may import.

import { posix } from 'node:path'
import { filesUnder, readSource } from './source-text.mjs'

const FOR_TESTS = /\.test\.[cm]?ts$|\/testing\//
const IN_LAYER = /^src\/(distributed|features)\//

/**
 * @param {string} root of the tree to check
 * @param {readonly import('./circles.mjs').SourceFile[]} files
 * @returns {string[]} imports of files that are not listed, and listed files that no other folder imports
 */
export function checkDoors(root, files) {
  // Longest path first: a file belongs to the innermost folder with a list.
  const lists = filesUnder(root, 'src', /(^|\/)doors\.txt$/)
    .map(list => ({
      list,
      folder: `${posix.dirname(list)}/`,
      doors: readSource(root, list).replaceAll(/^#.*/gm, '').match(/\S+/g) ?? /** @type {string[]} */ ([]),
      used: new Set(),
    }))
    .sort((a, b) => b.folder.length - a.folder.length)
  const core = lists.find(({ folder }) => folder === 'src/')
  /** The lists that an import must pass. @param {string} path @param {string} target */
  function listsBetween(path, target) {
    const inner = lists.find(({ folder }) => target.startsWith(folder))
    return [
      ...(inner && !path.startsWith(inner.folder) ? [inner] : []),
      ...(core && IN_LAYER.test(path) && !IN_LAYER.test(target) ? [core] : []),
    ]
  }
  const sources = files.filter(file => !FOR_TESTS.test(file.path))
  const problems = []
  for (const { path, imports } of sources)
    for (const { specifier, line } of imports.filter(one => one.specifier.startsWith('.'))) {
      const target = posix.join(posix.dirname(path), specifier)
      for (const owner of listsBetween(path, target)) {
        const door = target.slice(owner.folder.length)
        owner.used.add(door)
        if (!owner.doors.includes(door))
          problems.push(
            `${path}:${line}: ${door} is private; use a file that ${owner.list} lists, or add it there`,
          )
      }
    }
  for (const { list, doors, used } of lists)
    for (const door of doors.filter(one => !used.has(one)))
      problems.push(
        `${list}: no ${list === core?.list ? 'file of the distributed layer' : 'other folder'} imports ${door}; remove the line`,
      )
  return problems
}
