/** `putnext course start`. */

import { resolve } from 'node:path'
import type { Topology } from '../../../../lab/topology/topology.ts'
import type { Features } from '../../../../node/features.ts'
import { packagePath } from '../../../../stack/host/package-path.ts'
import type { CommandRun, Invocation } from '../../../../tools/cli/command.ts'
import { UsageError } from '../../../../tools/cli/exit-codes.ts'
import { courseLine, folderOf } from './course-folder.ts'
import { chooseLab, labsOf, loadMaterial, readLesson } from './material.ts'
import { findPart, type PartName, partFile } from './parts.ts'

export const courseStart: CommandRun = async invocation => {
  const { args, out } = invocation
  const presents = args.flag('present')
  if (presents && args.flag('no-view'))
    throw new UsageError('--present shows the web UI, and --no-view does not', 'leave out one of them')
  const part = findPart(args.required('PART'))
  const lesson = readLesson(part)
  const material = await loadMaterial(part)
  const labs = labsOf(part, material)
  const lab = chooseLab(labs, args.string('lab'))
  if (args.flag('mine') && (presents || args.flag('no-view')))
    throw new UsageError('--mine does not go with --present or --no-view', 'leave out one of them')
  const own = args.flag('mine') ? await ownFeedOf(invocation, part, lab) : null
  out.line(out.style('bold', lesson.title))
  if (!presents) handOut(invocation, part)
  if (labs.size > 1) out.line(`  labs:   ${[...labs.keys()].join(', ')}; choose one with --lab`)
  if (args.flag('no-view')) return undefined
  const { showFeed } = await import('../../../../tools/cli/view/show-feed.ts')
  const { opening = {} } = material
  const features = await invocation.host.features()
  return showFeed(invocation, own ?? (await feedOf(features, lab)), { opening, lesson })
}

/** No lab has a folder or a control port, so a class can run the same one on one machine. */
async function feedOf(features: Features, path: string) {
  const topology = (await import('../../../../lab/file/lab-file.ts')).readLab(features, path)
  return (await import('../../../../tools/view/open-feed.ts')).startFeed(features, topology)
}

/** The lab with the student's file in place of the solution. */
async function ownFeedOf({ host, args, out }: Invocation, part: PartName, file: string) {
  const { readLab } = await import('../../../../lab/file/lab-file.ts')
  const { LiveFeed } = await import('../../../../tools/view/live/live-feed.ts')
  const [solution, exercise] = [partFile(part, 'solution.mjs'), folderOf(args).exercisePath(part)]
  const quoted = (path: string): string => JSON.stringify(resolve(path))
  const features = await host.features()
  const text = JSON.stringify(readLab(features, file))
  if (!text.includes(quoted(solution)))
    throw new UsageError(
      `the lab of ${part} does not run the code of the exercise`,
      `leave out --mine, and test your file with: ${courseLine(args, `check ${part}`)}`,
    )
  const topology: Topology = JSON.parse(text.split(quoted(solution)).join(quoted(exercise)))
  return new LiveFeed(features, topology, { file, read: () => topology, state: null, out })
}

function handOut({ args, out }: Invocation, part: PartName): void {
  const folder = folderOf(args)
  const isNew = folder.begin(part)
  const exercise = folder.exercisePath(part)
  const readme = packagePath(`docs/course/${part}/README.md`)
  const lines = [
    `  read:   ${readme}`,
    `  edit:   ${exercise} (${isNew ? 'fill its hole' : 'your work is kept; remove the file to begin anew'})`,
    `  check:  ${courseLine(args, `check ${part}`)}`,
  ]
  out.record({ part, readme, exercise, isNew }, lines.join('\n'))
}
