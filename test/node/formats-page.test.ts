// @module-tag short
/** The end of docs/reference/formats.md is generated from the control port's routes and the types of entries and results. */
import { expect, it } from 'vitest'
import { namesDeclaredBy } from '../../scripts/project/build/exported-names.mjs'
import { readSource } from '../../scripts/project/check/source-text.mjs'
import { FEATURES } from '../../src/entry/features.ts'
import type { ControlRoute } from '../../src/node/control/control-hooks.ts'
import { controlRoutes } from '../../src/node/control/routes.ts'
import { ROOT } from '../project/tree.ts'
import { sourceFile } from '../support/api.ts'
import { nameSection } from '../support/api-pages.ts'

const PAGE = 'docs/reference/formats.md'
const REQUESTS = '## Requests of the control port\n'
const ENTRIES = 'src/node/watch/entries.ts'

/** The parts of a Valibot schema that name the fields of a body. */
interface BodySchema {
  readonly type: string
  readonly literal?: unknown
  readonly entries?: Readonly<Record<string, BodySchema>>
  readonly options?: readonly BodySchema[]
}

function bodiesOf({ entries, options = [] }: BodySchema): string[] {
  if (entries === undefined) return options.flatMap(bodiesOf)
  const fields = Object.entries(entries).map(([name, { type, literal }]) =>
    type === 'literal'
      ? `${name}: ${JSON.stringify(literal)}`
      : /optional|nullish/.test(type)
        ? `${name}?`
        : name,
  )
  return [`\`{${fields.join(', ')}}\``]
}

async function requestItem(route: ControlRoute<never>): Promise<string> {
  const { schema } = 'load' in route ? await route.load() : route
  const bodies = schema === undefined ? [] : bodiesOf(schema)
  const request = `\`${route.method} ${route.path}\``
  expect(bodies.length > 0, `the fields of ${request}`).toBe(schema !== undefined)
  const summary = route.summary.replace(/\{[^}]*\}|(?:GET \/\w+)?[?&][\w=&]+/g, '`$&`')
  return [`- ${request}: ${summary}`, ...bodies.map(body => `  - ${body}`)].join('\n')
}

/** A section for each exported interface of a file whose name matches. */
const interfacesOf = (path: string, names: RegExp): string[] =>
  sourceFile(path)
    .body.filter(statement => statement['declaration']?.type === 'TSInterfaceDeclaration')
    .map(statement => ({ name: namesDeclaredBy(statement)[0]!, path, statements: [statement] }))
    .filter(({ name }) => names.test(name))
    .flatMap(declared => nameSection(declared, new Set()))
    .map(text => text.replace(/^```ts\n.*\n```$/, ''))
    .filter(Boolean)

it('formats.md has every request and every entry (-u writes them anew)', async () => {
  const routes = controlRoutes(FEATURES).toSorted((a, b) => (a.path < b.path ? -1 : Number(a.path > b.path)))
  const parts = [
    readSource(ROOT, PAGE).split(REQUESTS)[0] + REQUESTS.trim(),
    'The fields of each body follow its request, and `?` marks those that are optional.',
    (await Promise.all(routes.map(requestItem))).join('\n'),
    '## Entries of a recording',
    "The header's `outline` is an `Outline`. `GET /watch` sends the same entries as a recording has.",
    ...interfacesOf(ENTRIES, /^Outline|Entry$/),
    '## Results of a run',
    'With `lab up --json`, `flows` has an entry for each [workload](../guides/experiments.md#workloads), with its `name`, ' +
      '`from`, `to` and `WorkloadFigures`. If `failed` gives a reason, all figures are null. `total` is a `RunTotal`, and ' +
      '`links` is a list of `LinkReport`. Moments are in ms, on the clock of the events.',
    ...interfacesOf('src/lab/flows/reports.ts', /./),
    ...interfacesOf('src/lab/flows/link-reports.ts', /./),
    ...interfacesOf('src/lab/player/round-trips.ts', /^RoundTripFigures$/),
    '## Copy profiles',
    '[`putnext copies -o FILE`](../guides/copy-avoidance.md#find-the-copies-in-any-program) writes a `CopyProfile`, and `--json` prints it as its `result`. ' +
      'It also has the `command` with its `exitCode` and `signal`, and `isLowerBound`, which is true if copies in user space may be missing from the total. ' +
      'Each of its `places` is a `CopyOrigin` with `bytes`, `calls` and `perByte`.',
    ...interfacesOf('src/tools/copies/profile.ts', /./),
    ...interfacesOf('src/tools/copies/payload.ts', /./),
    ...interfacesOf('src/tools/copies/unseen.ts', /./),
    '## Comparisons of two programs',
    'With `--compare`, the result is a `ProgramComparison`, whose `before` and `after` are each a `ComparedProgram`. ' +
      "`changes` has the keys `cpuMs`, `elapsedMs` and `peakBytes`. `sentence`, `advice` and `notes` hold the report's text.",
    ...['comparison', 'changes', 'changed-places', 'timed-run'].flatMap(file =>
      interfacesOf(`src/tools/bench/programs/${file}.ts`, /^(?!RunSettings)/),
    ),
    'The requests, entries and results are generated from the source by `npx vitest run test/node/formats-page.test.ts -u`.',
  ]
  await expect(`${parts.join('\n\n').trim()}\n`).toMatchFileSnapshot(`../../${PAGE}`)
})
