import java.util.concurrent.locks.LockSupport;

/** Prints the milliseconds that each wait for 200 ms has taken on its own clock. */
public class Waits {
    static long began;

    static void report(String name) {
        System.out.printf("wait %s %d%n", name, (System.nanoTime() - began) / 1_000_000);
        began = System.nanoTime();
    }

    public static synchronized void main(String[] args) throws InterruptedException {
        began = System.nanoTime();
        Thread.sleep(200);
        report("sleep");
        Waits.class.wait(200);
        report("wait");
        LockSupport.parkNanos(200_000_000);
        report("parkNanos");
        LockSupport.parkUntil(System.currentTimeMillis() + 200);
        report("parkUntil");
    }
}
