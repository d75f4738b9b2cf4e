// The versions of Node that the tests run on. scripts/peers/package.json pins their releases.

import { readFileSync } from 'node:fs'

/** @param {string} path from this file */
const read = path => JSON.parse(readFileSync(new URL(path, import.meta.url), 'utf8'))

/** Major version of the oldest Node that Putnext supports. An older one is pinned only to see it refused. */
export const OLDEST_NODE = Number(/\d+/.exec(read('../../../package.json').engines.node))

/** @type {Readonly<Record<string, string>>} */
const pins = read('../../peers/package.json').optionalDependencies

/** The release of each supported line, as `24.24.0`, by its major version. */
export const PINNED_NODES = new Map(
  Object.values(pins)
    .map(pin => pin.slice(pin.lastIndexOf('@') + 1))
    .map(release => /** @type {const} */ ([Number.parseInt(release, 10), release]))
    .filter(([major]) => major >= OLDEST_NODE),
)

/** Major version of the Node that runs this process. */
export const THIS_NODE = Number.parseInt(process.versions.node, 10)
