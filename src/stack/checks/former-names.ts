/** Released names of things that are now called otherwise. Each is declared anew, so that only it is deprecated. */
import { Stream } from '../streams/stream.ts'

export const Plumbing: typeof Stream = Stream
export type Plumbing = Stream
