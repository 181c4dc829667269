import { Failed, serveClient, type Connection } from "./danso.js";

/** A method for each operation, which takes the key and the value. */
class Client {
  url: string;

  constructor({ address }: Connection) {
    this.url = `http://${address}/seats`;
  }

  hold(seat: string, user: number) {
    return send("POST", `${this.url}/${seat}/hold/${user}`);
  }

  cancel(seat: string, user: number) {
    return send("POST", `${this.url}/${seat}/cancel/${user}`);
  }

  look(seat: string) {
    return send("GET", `${this.url}/${seat}`);
  }
}

/** After an exception the outcome is unknown, unless nothing was sent. */
async function send(method: string, url: string): Promise<unknown> {
  const response = await fetch(url, { method }).catch((error) => {
    throw error.cause?.code === "ECONNREFUSED" ? new Failed("connection refused") : error;
  });
  if (!response.ok) throw new Error(`status ${response.status}`);
  return response.json();
}

serveClient(Client);
