import danso.Danso;
import danso.Danso.Result;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

record Types(Set<String> tags) {
    List<Types> get(String word, Result<Object> result) {
        Class<?> type = Map.of("number", Number.class, "text", String.class, "list", List.class).get(word);
        return result.unknown() || type.isInstance(result.value()) ? List.of(this) : List.of();
    }

    List<Types> tag(String name) {
        Types next = new Types(new LinkedHashSet<>(tags));
        next.tags.add(name);
        return List.of(next);
    }

    List<Types> tags(Result<List<String>> result) {
        return result.expect(List.copyOf(tags), this);
    }

    List<Types> next(long number, Result<Object> result) {
        return result.expect(number + 1, this);
    }

    public static void main(String[] args) throws Exception {
        Danso.serveModel(new Types(Set.of()));
    }
}
