// An HTTP server that finishes its requests on SIGTERM, and shuts the lock service down last.
// Run it with: node http_server.mjs
import { createServer } from 'node:http'
import { connect } from 'quorumlock'

/** @import { IncomingMessage, ServerResponse } from 'node:http' */
/** @typedef {(request: IncomingMessage, response: ServerResponse, next?: () => void) => Promise<void>} Handler */

const locks = connect() // the servers in QUORUMLOCK_NODES

/** @type {Handler} */
async function handle(request, response) {
  try {
    await locks.using(`orders:${request.url}`, { wait: 60_000 }, () => console.log('shipping', request.url))
  } catch (error) {
    console.error(error)
    response.statusCode = 503
  }
  response.end()
}

// A handler keeps running after its client has disconnected, so closing the server does not wait for it.
const running = new Set()
/** @type {(handler: Handler) => Handler} */
const tracked = (handler) => (request, response, next) => {
  const work = handler(request, response, next).finally(() => running.delete(work))
  running.add(work)
  return work
}

// In Express, write app.post('/orders', tracked(handle)), and take `server` from app.listen(). Wrap each async
// middleware in tracked() too, because it can start your handler after the client has disconnected.
const server = createServer(tracked(handle)).listen(8080, 'localhost')
const sockets = new Set()
server.on('connection', (socket) => sockets.add(socket.once('close', () => sockets.delete(socket))))

process.once('SIGTERM', async () => {
  // The server waits for every connection: one with back-to-back requests, an idle one, and an unused one.
  server.prependListener('request', (_, response) => response.setHeader('Connection', 'close'))
  setInterval(() => {
    server.closeIdleConnections()
    for (const socket of sockets) if (socket.bytesRead === 0) socket.destroy()
  }, 100).unref()
  await new Promise((resolve) => server.close(resolve))
  while (running.size > 0) await Promise.allSettled(running)
  await locks.shutdown()
})
