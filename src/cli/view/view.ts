/** `putnext view`. */
import { readLab } from '../../lab/lab-file.ts'
import { simFeed } from '../../view/sim-feed.ts'
import type { CommandRun } from '../command.ts'
import { showFeed } from './show-feed.ts'

export const view: CommandRun = invocation =>
  showFeed(invocation, simFeed(readLab(invocation.args.required('LAB'), { mode: 'sim' })))
