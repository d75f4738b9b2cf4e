// Answers every connection, so that none leaves the machine.
import { createServer } from 'node:http'

const mock = createServer((_request, response) => response.end())
export const connect = () => mock
