/** `putnext view`. */
import type { Feed } from '../../view/feed.ts'
import { isRecording, recordingFeed } from '../../view/recording-feed.ts'
import type { CommandRun, Invocation } from '../command.ts'
import { findFeed, isFile } from './find-feed.ts'
import { showFeed } from './show-feed.ts'

async function loadRecording({ out }: Invocation, path: string): Promise<Feed> {
  const feed = await recordingFeed(path, {
    onProgress: share => out.progress(`loading ${path}: ${Math.floor(share * 100)} %`),
    warn: text => out.warn(text),
    onIncomplete: text => out.note(text),
  })
  return {
    ...feed,
    run: (sink, signal) =>
      feed.run(sink, signal).then(() => out.progressDone(signal.aborted ? undefined : `${path} is loaded`)),
  }
}

export const view: CommandRun = async invocation => {
  const { args, out } = invocation
  const word = args.optional('LAB')
  if (word !== undefined && isFile(word) && isRecording(word))
    return showFeed(invocation, await loadRecording(invocation, word))
  const pace = args.number('pace')
  let plumbing: string | undefined
  const features = await invocation.host.features()
  const feed = await findFeed(invocation, {
    openOn(node) {
      plumbing = node
    },
    async takeOver({ file, topology, read }, state) {
      if (!topology.view?.watch) return null
      const { LiveFeed } = await import('../../view/live/live-feed.ts')
      return new LiveFeed(features, topology, { file, read, state, pace, out })
    },
  })
  return showFeed(invocation, feed, plumbing === undefined ? {} : { opening: { plumbing } })
}
