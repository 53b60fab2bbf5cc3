package shop;

import com.stripe.StripeClient;
import java.util.List;
import org.redisson.Redisson;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;
import org.redisson.config.ReadMode;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;

/**
 * A shop's payment service: Spring Boot, Redisson, MySQL and Stripe's library. With
 * {@link BuggyCheckout} it can charge a customer twice. FIXED=1 selects {@link FixedCheckout}.
 */
@SpringBootApplication
public class Shop {
  public static void main(String[] args) {
    SpringApplication.run(Shop.class, args);
  }

  @Bean(destroyMethod = "shutdown")
  RedissonClient redisson(
      @Value("${redis.sentinels}") List<String> sentinels, @Value("${redis.master}") String master) {
    var config = new Config();
    // Redisson renews a lock while its holder lives. A check lasts longer with the default of 30 s.
    config.setLockWatchdogTimeout(5_000);
    config.useSentinelServers()
        .setMasterName(master)
        .setReadMode(ReadMode.MASTER)
        .setSentinelAddresses(sentinels.stream().map(address -> "redis://" + address).toList());
    return Redisson.create(config);
  }

  @Bean
  StripeClient stripe(@Value("${stripe.api-key}") String key) {
    return StripeClient.builder().setApiKey(key).setMaxNetworkRetries(2).build();
  }
}
