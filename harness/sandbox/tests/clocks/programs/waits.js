// Prints the milliseconds that each wait for 200 ms has taken on its own clock.
let began = performance.now();
Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 200);
console.log("wait atomics", performance.now() - began);
began = performance.now();
setTimeout(() => console.log("wait timeout", performance.now() - began), 200);
